package org.pgraft.tool.doctor;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.pgraft.shared.health.Finding;
import org.pgraft.tool.cli.ToolException;
import org.pgraft.tool.sql.Findings;

/** Runs checks in parallel. Their queries have time limits. Called by the main thread only. */
final class Jobs {
    private record Job(String subject, CompletableFuture<List<Finding>> result) {}

    private final List<Job> jobs = new ArrayList<>();
    private final BlockingQueue<String> ended = new LinkedBlockingQueue<>();
    private final Consumer<List<String>> progress;

    /** @param progress receives the subjects of the checks that still run */
    Jobs(Consumer<List<String>> progress) {
        this.progress = progress;
    }

    /** If the check fails, that is its finding. */
    void start(String subject, Supplier<List<Finding>> check) {
        jobs.add(new Job(
                subject,
                CompletableFuture.supplyAsync(() -> run(subject, check), task -> new Thread(task, subject).start())));
    }

    private List<Finding> run(String subject, Supplier<List<Finding>> check) {
        try {
            return check.get();
        } catch (ToolException e) {
            return List.of(Findings.failure(subject, e));
        } finally {
            ended.add(subject);
        }
    }

    /** Waits for all checks, and returns their findings in the order of their starts. */
    List<Finding> finish() throws InterruptedException {
        final List<String> running =
                new ArrayList<>(jobs.stream().map(Job::subject).toList());
        while (!running.isEmpty()) {
            progress.accept(List.copyOf(running));
            running.remove(ended.take());
        }
        progress.accept(List.of());
        final List<Finding> found =
                jobs.stream().flatMap(job -> job.result().join().stream()).toList();
        jobs.clear();
        return found;
    }
}
