package trial.swap;

import java.io.IOException;
import java.io.InputStream;
import java.lang.StackWalker.StackFrame;
import java.lang.reflect.Proxy;
import java.net.URI;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** A thread's stack, innermost frame first. It leaves out the JDK, generated classes and Trial's own code. */
final class CallStack {
    private static final int FRAMES_MAX = 120;
    private static final StackWalker WALKER = StackWalker.getInstance(StackWalker.Option.RETAIN_CLASS_REFERENCE);
    private static final Pattern LEFT_OUT = Pattern.compile("(java|jdk|sun|trial\\.swap|trial\\.agent)\\..*");
    private static final Pattern GENERATED = Pattern.compile("CGLIB\\$\\$|\\$MockitoMock\\$");

    private final List<StackFrame> frames;

    private CallStack(List<StackFrame> frames) {
        this.frames = frames;
    }

    static CallStack current() {
        return new CallStack(WALKER.walk(all -> all.filter(CallStack::isShown).collect(Collectors.toList())));
    }

    /** Returns one frame with line 0, for the class or, if it is generated, for the class that it extends. */
    static List<Object> frameOf(Class<?> type) throws IOException {
        if (GENERATED.matcher(type.getName()).find()) {
            return frameOf(type.getSuperclass());
        }

        // Only the class file knows the name of the source file, which in Kotlin is arbitrary.
        try (InputStream bytes = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            return List.of(describe(type, bytes == null ? null : new ClassFile(bytes.readAllBytes()).sourceFile(), 0));
        }
    }

    boolean has(String classPrefix, String methodPrefix) {
        return frames.stream().anyMatch(frame -> frame.getClassName().startsWith(classPrefix) && frame.getMethodName().startsWith(methodPrefix));
    }

    /** Drops the leading frames of these classes. */
    CallStack outside(String... classPrefixes) {
        return new CallStack(frames.stream()
                .dropWhile(frame -> Arrays.stream(classPrefixes).anyMatch(frame.getClassName()::startsWith))
                .collect(Collectors.toList()));
    }

    /** Drops the frames beyond the first one of these classes. */
    CallStack upTo(String classPrefix) {
        long before = frames.stream().takeWhile(frame -> !frame.getClassName().startsWith(classPrefix)).count();
        return new CallStack(frames.stream().limit(before + 1).collect(Collectors.toList()));
    }

    /** Returns the frames as JSON objects, which keep no class loader alive. */
    List<Object> frames() {
        return frames.stream()
                .limit(FRAMES_MAX)
                .map(frame -> describe(frame.getDeclaringClass(), frame.getFileName(), Math.max(0, frame.getLineNumber())))
                .collect(Collectors.toList());
    }

    private static boolean isShown(StackFrame frame) {
        Class<?> type = frame.getDeclaringClass();
        boolean isJdk = type.getClassLoader() == null || type.getClassLoader() == ClassLoader.getPlatformClassLoader();
        boolean isGenerated = Proxy.isProxyClass(type) || GENERATED.matcher(type.getName()).find();
        boolean isWrapper = frame.getFileName() != null && frame.getLineNumber() < 0;
        return !isJdk && !isGenerated && !isWrapper && !LEFT_OUT.matcher(type.getName()).matches();
    }

    private static Object describe(Class<?> type, String sourceFile, int line) {
        String path = type.getName().replace('.', '/');
        String folder = path.substring(0, path.lastIndexOf('/') + 1);

        Map<String, Object> frame = new LinkedHashMap<>();
        frame.put("file", sourceFile == null ? path.replaceFirst("\\$.*", "") + ".java" : folder + sourceFile);
        frame.put("line", line);
        frame.put("root", root(type));
        return frame;
    }

    /** Returns the class's folder or jar. For a jar inside a jar, it is the outer one. */
    private static String root(Class<?> type) {
        try {
            String location = type.getProtectionDomain().getCodeSource().getLocation().toString();
            String file = location.replaceFirst("^jar:(file|nested):(.*?)/?!.*", "file:$2").replace(" ", "%20");
            return file.startsWith("file:") ? Path.of(URI.create(file)).toString() : "";
        } catch (RuntimeException unknown) {
            return "";
        }
    }
}
