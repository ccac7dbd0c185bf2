package trial.swap;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import trial.swap.ClassFile.Bytes;
import trial.swap.ClassFile.Member;
import trial.swap.Hooks.Hook;

/**
 * Puts calls of hooks into a class file. A method's name stands for all its overloads, of which there may be none.
 *
 * <p>Invariant: no instruction moves, so jumps, stack maps and line numbers stay valid. A hooked method's code goes to a new private
 * method. The method itself keeps its flags, annotations and signature, and becomes a wrapper without line numbers.
 */
final class ClassEditor {
    /** A moved method's name is the original name, this, and a number. */
    static final String MOVED = "$trial";

    private static final int NOP = 0x00, ACONST_NULL = 0x01, SIPUSH = 0x11, LDC_W = 0x13, ILOAD = 0x15, ALOAD_0 = 0x2a, AASTORE = 0x53;
    private static final int POP = 0x57, POP2 = 0x58, DUP = 0x59, SWAP = 0x5f, IF_ACMPEQ = 0xa5, IRETURN = 0xac, RETURN = 0xb1;
    private static final int GETSTATIC = 0xb2, INVOKEVIRTUAL = 0xb6, INVOKESPECIAL = 0xb7, INVOKESTATIC = 0xb8, ANEWARRAY = 0xbd, CHECKCAST = 0xc0;
    private static final int SAME_LOCALS_1_STACK_ITEM_EXTENDED = 247, ITEM_OBJECT = 7;
    /** The deepest stack of a call of a hook: handle, subject, id, array, array, index and a long. */
    private static final int HOOK_STACK = 8;
    /** The instructions of the attribute {@code Code} follow max_stack, max_locals and their length. */
    private static final int CODE_START = 8;

    private static final String OBJECT = "java/lang/Object";
    private static final String HANDLE = "java/lang/invoke/MethodHandle";
    private static final Pattern TYPE = Pattern.compile("\\[*(L[^;]+;|[A-Z])");
    private static final Map<String, String> BOXES = Map.of(
            "Z", "Boolean", "B", "Byte", "C", "Character", "S", "Short", "I", "Integer", "J", "Long", "F", "Float", "D", "Double");
    private static final Map<String, String> PRIMITIVES = Map.of(
            "Z", "boolean", "B", "byte", "C", "char", "S", "short", "I", "int", "J", "long", "F", "float", "D", "double");

    /** The way by which the edited class finds {@link Hooks}. */
    enum Route {
        SAME_LOADER,
        /** Uses reflection, so it also works from a loader that does not delegate. */
        SYSTEM_LOADER
    }

    private final ClassFile file;
    private final Route route;

    ClassEditor(byte[] bytes, Route route) {
        this.file = new ClassFile(bytes);
        this.route = route;
    }

    byte[] toBytes() {
        return file.toBytes();
    }

    boolean isInterface() {
        return file.isInterface();
    }

    boolean hasField(String name) {
        return file.fields.stream().anyMatch(field -> field.name().equals(name));
    }

    boolean hasMethod(String name) {
        return !overloads(name).isEmpty();
    }

    /** Lets reflection set the field, which Java 26 warns of if the field is final (JEP 500). */
    void removeFinal(String name) {
        for (Member field : file.fields) {
            if (field.name().equals(name)) {
                field.access &= ~ClassFile.FINAL;
            }
        }
    }

    /** Calls the hook first. Unless it returns {@link Hooks#PROCEED}, its result is the method's. */
    void intercept(String name, Hook hook) {
        int id = Hooks.register(hook);
        for (Member method : overloads(name)) {
            Bytes code = new Bytes().u1(isStatic(method) ? ACONST_NULL : ALOAD_0);
            callHook(code, id, method);
            code.u1(DUP);
            loadFromHooks(code, "PROCEED", OBJECT);

            byte[] earlyReturn = castAndReturn(new Bytes(), method).toByteArray();
            code.u1(IF_ACMPEQ).u2(3 + earlyReturn.length).all(earlyReturn);
            Bytes stackMap = new Bytes().u2(1).u1(SAME_LOCALS_1_STACK_ITEM_EXTENDED).u2(code.size()).u1(ITEM_OBJECT).u2(file.type(OBJECT));

            code.u1(POP);
            moveAndCall(code, id, method);
            code.u1(IRETURN + opcodeOffset(result(method)));
            replaceCode(method, code, new Bytes().u2(1).u2(file.utf8("StackMapTable")).sized(stackMap.toByteArray()));
        }
    }

    /** Passes the object that the method returns through the hook. */
    void filterResult(String name, Hook hook) {
        int id = Hooks.register(hook);
        for (Member method : overloads(name)) {
            if (result(method).length() > 1) {
                Bytes code = new Bytes();
                moveAndCall(code, id, method);
                callHook(code, id, method);
                replaceCode(method, castAndReturn(code, method), new Bytes().u2(0));
            }
        }
    }

    /** Calls the hook, without arguments, before the last {@code return} of each constructor. It runs again if one calls another. */
    void afterConstructors(Hook hook) {
        int id = Hooks.register(hook);
        for (Member constructor : overloads("<init>")) {
            byte[] old = constructor.code();
            ByteBuffer head = ByteBuffer.wrap(old);
            int end = CODE_START + head.getInt(4);
            if (old[end - 1] != (byte) RETURN) {
                continue;
            }

            Bytes code = new Bytes().all(Arrays.copyOfRange(old, CODE_START, end - 1)).u1(ALOAD_0);
            callHook(code, id, null);
            code.u1(POP).u1(RETURN);

            Bytes attribute = new Bytes().u2(head.getChar(0) + HOOK_STACK).u2(head.getChar(2)).sized(code.toByteArray());
            constructor.setCode(attribute.all(Arrays.copyOfRange(old, end, old.length)).toByteArray());
        }
    }

    /** Removes the method's calls of Spring's {@code Assert.notNull(value, message)}. Call it before hooking the method. */
    void removeNullChecks(String name) {
        for (Member method : overloads(name)) {
            ByteBuffer code = ByteBuffer.wrap(method.code());
            int end = CODE_START + code.getInt(4);
            for (int at = CODE_START; at + 2 < end; at++) {
                if (code.get(at) == (byte) INVOKESTATIC && file.isMethodNamed(code.getChar(at + 1), "notNull")) {
                    code.put(at, (byte) POP2).put(at + 1, (byte) NOP).put(at + 2, (byte) NOP);
                }
            }
        }
    }

    private List<Member> overloads(String name) {
        List<Member> overloads = new ArrayList<>();
        for (Member method : file.methods) {
            if (method.name().equals(name) && (method.access & ClassFile.BRIDGE) == 0 && method.code() != null) {
                overloads.add(method);
            }
        }
        return overloads;
    }

    /** Moves the method's code to a new method, and calls that one. */
    private void moveAndCall(Bytes code, int id, Member method) {
        String name = method.name() + MOVED + id;
        int flags = ClassFile.PRIVATE | ClassFile.SYNTHETIC | (method.access & (ClassFile.STATIC | ClassFile.SYNCHRONIZED));
        file.addMethod(flags, name, method.descriptor()).setCode(method.code());

        int slot = 0;
        if (!isStatic(method)) {
            code.u1(ALOAD_0);
            slot++;
        }
        for (String type : parameters(method)) {
            slot = load(code, type, slot);
        }

        int tag = file.isInterface() ? ClassFile.INTERFACE_METHOD : ClassFile.METHOD;
        code.u1(isStatic(method) ? INVOKESTATIC : INVOKESPECIAL).u2(file.reference(tag, file.name(), name, method.descriptor()));
    }

    private static void replaceCode(Member method, Bytes code, Bytes attributes) {
        int locals = 1 + 2 * parameters(method).size();
        Bytes attribute = new Bytes().u2(locals + HOOK_STACK).u2(locals).sized(code.toByteArray());
        method.setCode(attribute.u2(0).all(attributes.toByteArray()).toByteArray());
    }

    /** Replaces the subject on the stack by the hook's result. The hook gets the arguments of {@code method}, or none if that is null. */
    private void callHook(Bytes code, int id, Member method) {
        loadFromHooks(code, "CALL", HANDLE);
        code.u1(SWAP).u1(SIPUSH).u2(id);

        List<String> types = method == null ? List.of() : parameters(method);
        int slot = method == null || isStatic(method) ? 0 : 1;
        code.u1(SIPUSH).u2(types.size()).u1(ANEWARRAY).u2(file.type(OBJECT));
        for (int index = 0; index < types.size(); index++) {
            String type = types.get(index);
            slot = load(code.u1(DUP).u1(SIPUSH).u2(index), type, slot);
            if (BOXES.containsKey(type)) {
                invoke(code, INVOKESTATIC, box(type), "valueOf", "(" + type + ")L" + box(type) + ";");
            }
            code.u1(AASTORE);
        }

        invoke(code, INVOKEVIRTUAL, HANDLE, "invokeExact", "(Ljava/lang/Object;I[Ljava/lang/Object;)Ljava/lang/Object;");
    }

    private void loadFromHooks(Bytes code, String field, String type) {
        String hooks = Hooks.class.getName();
        if (route == Route.SAME_LOADER) {
            code.u1(GETSTATIC).u2(file.reference(ClassFile.FIELD, hooks.replace('.', '/'), field, "L" + type + ";"));
            return;
        }

        invoke(code, INVOKESTATIC, "java/lang/ClassLoader", "getSystemClassLoader", "()Ljava/lang/ClassLoader;");
        code.u1(LDC_W).u2(file.string(hooks));
        invoke(code, INVOKEVIRTUAL, "java/lang/ClassLoader", "loadClass", "(Ljava/lang/String;)Ljava/lang/Class;");
        code.u1(LDC_W).u2(file.string(field));
        invoke(code, INVOKEVIRTUAL, "java/lang/Class", "getField", "(Ljava/lang/String;)Ljava/lang/reflect/Field;");
        code.u1(ACONST_NULL);
        invoke(code, INVOKEVIRTUAL, "java/lang/reflect/Field", "get", "(Ljava/lang/Object;)Ljava/lang/Object;");
        code.u1(CHECKCAST).u2(file.type(type));
    }

    /** Returns the object on the stack as the method's result. */
    private Bytes castAndReturn(Bytes code, Member method) {
        String type = result(method);
        if (BOXES.containsKey(type)) {
            code.u1(CHECKCAST).u2(file.type(box(type)));
            invoke(code, INVOKEVIRTUAL, box(type), PRIMITIVES.get(type) + "Value", "()" + type);
        } else if (!type.equals("V")) {
            code.u1(CHECKCAST).u2(file.type(type.startsWith("L") ? type.substring(1, type.length() - 1) : type));
        }
        return code.u1(IRETURN + opcodeOffset(type));
    }

    private void invoke(Bytes code, int opcode, String owner, String name, String descriptor) {
        code.u1(opcode).u2(file.reference(ClassFile.METHOD, owner, name, descriptor));
    }

    /** Returns the next slot. */
    private static int load(Bytes code, String type, int slot) {
        code.u1(ILOAD + opcodeOffset(type)).u1(slot);
        return slot + (type.equals("J") || type.equals("D") ? 2 : 1);
    }

    /** The opcodes that load and return come in the order int, long, float, double, reference and void. */
    private static int opcodeOffset(String type) {
        return Math.max(0, "IJFDLV".indexOf(type.startsWith("[") ? 'L' : type.charAt(0)));
    }

    private static List<String> parameters(Member method) {
        String descriptor = method.descriptor();
        Matcher type = TYPE.matcher(descriptor.substring(1, descriptor.indexOf(')')));
        List<String> types = new ArrayList<>();
        while (type.find()) {
            types.add(type.group());
        }
        return types;
    }

    private static String result(Member method) {
        return method.descriptor().substring(method.descriptor().indexOf(')') + 1);
    }

    private static String box(String type) {
        return "java/lang/" + BOXES.get(type);
    }

    private static boolean isStatic(Member method) {
        return (method.access & ClassFile.STATIC) != 0;
    }
}
