package trial.swap;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Reads and writes a class file (JVMS, chapter 4). Constants can only be added, so attributes pass through unparsed.
 *
 * <p>No library does this job, because the agent's jar is committed and may hold only our own classes.
 * The JDK's {@code java.lang.classfile} needs Java 24, and the jar runs on Java 11.
 */
final class ClassFile {
    static final int PRIVATE = 0x2, STATIC = 0x8, FINAL = 0x10, SYNCHRONIZED = 0x20, BRIDGE = 0x40, INTERFACE = 0x200, SYNTHETIC = 0x1000;
    static final int FIELD = 9, METHOD = 10, INTERFACE_METHOD = 11;

    private static final int UTF8 = 1, LONG = 5, DOUBLE = 6, CLASS = 7, STRING = 8, NAME_AND_TYPE = 12;
    /** The size of a constant after its tag, by tag. A tag without a fixed size has -1. */
    private static final int[] CONSTANT_SIZES = {-1, -1, -1, 4, 4, 8, 8, 2, 2, 4, 4, 4, 4, -1, -1, 3, 2, 4, 4, 2, 2};

    final List<Member> fields;
    final List<Member> methods;

    private final ByteBuffer input;
    private final byte[] version;
    private final List<byte[]> constants = new ArrayList<>();
    private final Map<ByteBuffer, Integer> added = new HashMap<>();
    private final int access;
    private final int thisClass;
    private final int superClass;
    private final byte[] interfaces;
    private final Map<Integer, byte[]> attributes;

    /** Throws a {@link RuntimeException} if the format is unknown. */
    ClassFile(byte[] bytes) {
        input = ByteBuffer.wrap(bytes);
        version = take(8);
        readConstants();

        access = input.getChar();
        thisClass = input.getChar();
        superClass = input.getChar();
        interfaces = take(2 + 2 * input.getChar(input.position()));

        fields = readMembers();
        methods = readMembers();
        attributes = readAttributes();
    }

    byte[] toBytes() {
        Bytes out = new Bytes().all(version).u2(constants.size());
        constants.forEach(out::all);
        out.u2(access).u2(thisClass).u2(superClass).all(interfaces);

        for (List<Member> members : List.of(fields, methods)) {
            out.u2(members.size());
            for (Member member : members) {
                out.u2(member.access).u2(member.name).u2(member.descriptor);
                writeAttributes(out, member.attributes);
            }
        }
        writeAttributes(out, attributes);
        return out.toByteArray();
    }

    boolean isInterface() {
        return (access & INTERFACE) != 0;
    }

    /** Returns the name with slashes. */
    String name() {
        return text(operand(thisClass, 0));
    }

    /** Returns null if the compiler left the name out. */
    String sourceFile() {
        Integer key = find(attributes, "SourceFile");
        return key == null ? null : text(ByteBuffer.wrap(attributes.get(key)).getChar());
    }

    boolean isMethodNamed(int index, String name) {
        boolean isMethod = index > 0 && index < constants.size() && constants.get(index).length > 0 && constants.get(index)[0] == METHOD;
        return isMethod && text(operand(operand(index, 1), 0)).equals(name);
    }

    /** Adds a constant and returns its index, as the next three methods do. */
    int utf8(String text) {
        Bytes constant = new Bytes().u1(UTF8);
        try {
            new DataOutputStream(constant).writeUTF(text);
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
        return add(constant);
    }

    int string(String text) {
        return add(new Bytes().u1(STRING).u2(utf8(text)));
    }

    int type(String name) {
        return add(new Bytes().u1(CLASS).u2(utf8(name)));
    }

    int reference(int tag, String owner, String name, String descriptor) {
        int nameAndType = add(new Bytes().u1(NAME_AND_TYPE).u2(utf8(name)).u2(utf8(descriptor)));
        return add(new Bytes().u1(tag).u2(type(owner)).u2(nameAndType));
    }

    Member addMethod(int flags, String name, String descriptor) {
        Member method = new Member(flags, utf8(name), utf8(descriptor), new LinkedHashMap<>());
        methods.add(method);
        return method;
    }

    private int add(Bytes constant) {
        byte[] bytes = constant.toByteArray();
        if (added.putIfAbsent(ByteBuffer.wrap(bytes), constants.size()) == null) {
            constants.add(bytes);
        }
        return added.get(ByteBuffer.wrap(bytes));
    }

    private int operand(int index, int position) {
        return ByteBuffer.wrap(constants.get(index)).getChar(1 + 2 * position);
    }

    private String text(int index) {
        byte[] constant = constants.get(index);
        try {
            return new DataInputStream(new ByteArrayInputStream(constant, 1, constant.length - 1)).readUTF();
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private Integer find(Map<Integer, byte[]> table, String attribute) {
        for (Integer key : table.keySet()) {
            if (text(key).equals(attribute)) {
                return key;
            }
        }
        return null;
    }

    private void readConstants() {
        int count = input.getChar();
        // Index 0 is unused, and so is the index after a long or a double.
        constants.add(new byte[0]);
        while (constants.size() < count) {
            int tag = input.get(input.position());
            int size = tag == UTF8 ? 2 + input.getChar(input.position() + 1) : CONSTANT_SIZES[tag];
            if (size < 0) {
                throw new IllegalArgumentException("a constant has the unknown tag " + tag);
            }

            constants.add(take(1 + size));
            if (tag == LONG || tag == DOUBLE) {
                constants.add(new byte[0]);
            }
        }
    }

    private List<Member> readMembers() {
        List<Member> members = new ArrayList<>();
        for (int left = input.getChar(); left > 0; left--) {
            members.add(new Member(input.getChar(), input.getChar(), input.getChar(), readAttributes()));
        }
        return members;
    }

    /** The key is the index of the attribute's name. */
    private Map<Integer, byte[]> readAttributes() {
        Map<Integer, byte[]> table = new LinkedHashMap<>();
        for (int left = input.getChar(); left > 0; left--) {
            table.put((int) input.getChar(), take(input.getInt()));
        }
        return table;
    }

    private static void writeAttributes(Bytes out, Map<Integer, byte[]> table) {
        out.u2(table.size());
        table.forEach((name, content) -> out.u2(name).sized(content));
    }

    private byte[] take(int length) {
        int start = input.position();
        input.position(start + length);
        return Arrays.copyOfRange(input.array(), start, start + length);
    }

    /** A field or a method. */
    final class Member {
        int access;

        private final int name;
        private final int descriptor;
        private final Map<Integer, byte[]> attributes;

        private Member(int access, int name, int descriptor, Map<Integer, byte[]> attributes) {
            this.access = access;
            this.name = name;
            this.descriptor = descriptor;
            this.attributes = attributes;
        }

        String name() {
            return text(name);
        }

        String descriptor() {
            return text(descriptor);
        }

        /** Returns the attribute {@code Code}, or null for an abstract or native method. */
        byte[] code() {
            return attributes.get(find(attributes, "Code"));
        }

        void setCode(byte[] code) {
            Integer key = find(attributes, "Code");
            attributes.put(key == null ? utf8("Code") : key, code);
        }
    }

    /** Collects big-endian numbers. */
    static final class Bytes extends ByteArrayOutputStream {
        Bytes u1(int value) {
            write(value);
            return this;
        }

        Bytes u2(int value) {
            return u1(value >> 8).u1(value);
        }

        Bytes all(byte[] bytes) {
            writeBytes(bytes);
            return this;
        }

        /** Writes the length in four bytes, and then the content. */
        Bytes sized(byte[] content) {
            return u2(content.length >> 16).u2(content.length).all(content);
        }
    }
}
