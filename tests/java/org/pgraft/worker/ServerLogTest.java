package org.pgraft.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.pgraft.node.settings.LogLevel;
import org.slf4j.bridge.SLF4JBridgeHandler;

/** Errors that a library catches and logs. */
final class ServerLogTest {
    private static final String LIBRARY = "io.netty.channel.AbstractChannel";

    private final List<Throwable> uncaught = new ArrayList<>();
    private final Thread.UncaughtExceptionHandler before = Thread.getDefaultUncaughtExceptionHandler();

    @BeforeEach
    void listen() {
        ServerLog.open(new FakeServer(), LogLevel.WARNING);
        Thread.setDefaultUncaughtExceptionHandler((thread, thrown) -> uncaught.add(thrown));
    }

    @AfterEach
    void restore() {
        Thread.setDefaultUncaughtExceptionHandler(before);
        SLF4JBridgeHandler.uninstall();
    }

    @Test
    void when_a_library_logs_an_error_of_the_virtual_machine_then_it_is_handled_as_uncaught() {
        final Error broken = new InternalError("broken");
        ServerLog.log(LIBRARY, LogLevel.ERROR, "Panic!", broken);
        assertEquals(List.of(broken), uncaught);
    }

    @Test
    void when_another_error_is_logged_then_it_is_only_logged() {
        ServerLog.log(LIBRARY, LogLevel.ERROR, "failed", new IllegalStateException("closed"));
        ServerLog.log(LIBRARY, LogLevel.ERROR, "no buffer", new OutOfMemoryError("direct memory"));
        ServerLog.log(LIBRARY, LogLevel.WARNING, "tried in vain", new InternalError("no such call"));
        ServerLog.log("org.pgraft.worker.EngineHost", LogLevel.ERROR, "crashed", new InternalError("already reported"));
        assertEquals(List.of(), uncaught);
    }
}
