package trial.swap;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;

/** Reaches the private and protected members that one class declares, in one of its instances. */
final class Members {
    private final Class<?> type;
    private final Object instance;

    /** The instance may be of a subclass, whose fields may have the same names. */
    Members(String className, Object instance) throws ClassNotFoundException {
        this.type = Class.forName(className, false, instance.getClass().getClassLoader());
        this.instance = instance;
    }

    @SuppressWarnings("unchecked")
    <T> T get(String name) throws ReflectiveOperationException {
        return (T) field(name).get(instance);
    }

    boolean has(String name) {
        return Arrays.stream(type.getDeclaredFields()).anyMatch(field -> field.getName().equals(name));
    }

    void set(String name, Object value) throws ReflectiveOperationException {
        field(name).set(instance, value);
    }

    /** Calls the overload with this many parameters, and throws what it throws. */
    Object call(String name, Object... arguments) throws Exception {
        for (Method method : type.getDeclaredMethods()) {
            if (method.getName().equals(name) && method.getParameterCount() == arguments.length) {
                method.setAccessible(true);
                return invoke(method, arguments);
            }
        }
        throw new SwapException("Trial does not know this release of " + type.getName() + ": it has no method " + name + ". " + Swap.WAY_OUT);
    }

    private Object invoke(Method method, Object[] arguments) throws Exception {
        try {
            return method.invoke(instance, arguments);
        } catch (InvocationTargetException wrapper) {
            if (wrapper.getCause() instanceof Error) {
                throw (Error) wrapper.getCause();
            }
            throw (Exception) wrapper.getCause();
        }
    }

    private Field field(String name) throws NoSuchFieldException {
        Field field = type.getDeclaredField(name);
        field.setAccessible(true);
        return field;
    }
}
