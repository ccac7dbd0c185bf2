package trial.swap;

import java.io.IOException;
import java.io.InputStream;
import java.lang.invoke.MethodHandles;
import trial.swap.ClassEditor.Route;
import trial.swap.Hooks.Hook;

/**
 * Puts hooks into a library's class that is not loaded yet, and defines the result in its place.
 *
 * <p>{@link ClassEditor} describes the edits. Here, a member that is missing means an unknown release, and is an error.
 */
final class Patch {
    private static final ClassLoader LOADER = Patch.class.getClassLoader();

    private final String name;
    private final ClassEditor editor;

    Patch(String name) {
        this.name = name;
        try (InputStream bytes = LOADER.getResourceAsStream(file(name))) {
            if (bytes == null) {
                throw unknownRelease("the class is missing");
            }
            editor = new ClassEditor(bytes.readAllBytes(), Route.SAME_LOADER);
        } catch (IOException | IllegalArgumentException | IndexOutOfBoundsException error) {
            throw unknownRelease(error.toString());
        }
    }

    static boolean exists(String name) {
        return LOADER.getResource(file(name)) != null;
    }

    boolean isInterface() {
        return editor.isInterface();
    }

    boolean hasField(String field) {
        return editor.hasField(field);
    }

    boolean hasMethod(String method) {
        return editor.hasMethod(method);
    }

    void requireFields(String... fields) {
        for (String field : fields) {
            if (!hasField(field)) {
                throw unknownRelease("it has no field " + field);
            }
        }
    }

    void intercept(String method, Hook hook) {
        require(method);
        editor.intercept(method, hook);
    }

    void filterResult(String method, Hook hook) {
        require(method);
        editor.filterResult(method, hook);
    }

    void removeNullChecks(String method) {
        require(method);
        editor.removeNullChecks(method);
    }

    /** Defines the class. Java allows that only by way of a neighbour: another class of the package, which must not extend this one. */
    void defineBeside(String neighbour) {
        try {
            Class<?> host = Class.forName(name.substring(0, name.lastIndexOf('.') + 1) + neighbour, false, LOADER);
            MethodHandles.privateLookupIn(host, MethodHandles.lookup()).defineClass(editor.toBytes());
        } catch (ReflectiveOperationException | NoClassDefFoundError | ClassFormatError | VerifyError | SecurityException error) {
            throw unknownRelease(error.toString());
        } catch (LinkageError error) {
            throw new SwapException("Trial cannot patch " + name + ", which was loaded too early. " + Swap.TOO_LATE + " " + Swap.WAY_OUT, error);
        }
    }

    private void require(String method) {
        if (!hasMethod(method)) {
            throw unknownRelease("it has no method " + method);
        }
    }

    private SwapException unknownRelease(String reason) {
        return new SwapException("Trial does not know this release of " + name + ": " + reason + ". " + Swap.WAY_OUT);
    }

    private static String file(String name) {
        return name.replace('.', '/') + ".class";
    }
}
