package org.pgraft.scenarios;

import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;

/** A part of a test. */
@FunctionalInterface
public interface Step {
    void run() throws Exception;

    static Future<Void> inBackground(Step step) {
        FutureTask<Void> task = new FutureTask<>(() -> {
            step.run();
            return null;
        });
        new Thread(task, "client").start();
        return task;
    }
}
