package trial.swap;

import java.lang.invoke.MethodHandle;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.MethodType;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** Connects patched methods to their hooks. It is public because the libraries' classes call it. */
public final class Hooks {
    /** A hook returns this to let the original method run. */
    public static final Object PROCEED = new Object();
    /** Leads to {@link #call}. Its type is the JDK's, so a class of any loader can use it. */
    public static final MethodHandle CALL = findCall();

    private static final List<Hook> HOOKS = new CopyOnWriteArrayList<>();

    private Hooks() {}

    static Object call(Object subject, int id, Object[] arguments) throws Exception {
        return HOOKS.get(id).call(subject, arguments);
    }

    static synchronized int register(Hook hook) {
        HOOKS.add(hook);
        return HOOKS.size() - 1;
    }

    private static MethodHandle findCall() {
        try {
            return MethodHandles.lookup().findStatic(Hooks.class, "call", MethodType.methodType(Object.class, Object.class, int.class, Object[].class));
        } catch (ReflectiveOperationException error) {
            throw new AssertionError(error);
        }
    }

    interface Hook {
        /** The subject is {@code this} at the start of a method and after a constructor, and the result at a method's end. */
        Object call(Object subject, Object[] arguments) throws Exception;
    }
}
