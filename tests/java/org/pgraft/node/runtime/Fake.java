package org.pgraft.node.runtime;

import java.lang.reflect.Proxy;

/** Creates objects with interfaces that have many more methods than a test needs, for example those of Ratis. */
public final class Fake {
    /** Carries out the calls of all methods. */
    @FunctionalInterface
    public interface Handler {
        /** @param arguments null if the method has none */
        Object call(String method, Object[] arguments) throws Throwable;
    }

    private Fake() {}

    public static <T> T of(Class<T> type, Handler handler) {
        return type.cast(Proxy.newProxyInstance(
                type.getClassLoader(),
                new Class<?>[] {type},
                (self, method, arguments) -> method.getName().equals("toString")
                        ? type.getSimpleName()
                        : handler.call(method.getName(), arguments)));
    }
}
