package org.pgraft.database.config;

import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.pgraft.database.config.ConfigMembers.Member;
import org.pgraft.node.proto.ConfigProtos.ConfigQuestionProto;
import org.pgraft.node.protocol.ConfigRequest;
import org.pgraft.node.protocol.Messages;
import org.pgraft.node.protocol.NamedRow;
import org.pgraft.node.protocol.PgraftException;
import org.pgraft.node.protocol.Responses;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;

/**
 * One change of the configuration: each running member checks it, one log entry stores it, and each running member uses
 * it. If another change is stored first, the combination of both is checked again.
 *
 * <p>Blocks until the deadline at most. Not thread-safe.
 */
final class ConfigChange {
    private static final long POLL_MILLIS = 25;

    private final ConfigStore store;
    private final ConfigMembers members;
    private final LongSupplier leftNanos;

    /** The members that each message concerns. */
    private final Map<Message, Set<String>> messages = new LinkedHashMap<>();

    /** For each setting that was reset: what the files of each member have. */
    private final Map<String, Map<String, String>> remaining = new TreeMap<>();

    /** @param level "warning" or "notice" */
    private record Message(String level, String text, String hint) {}

    /** Returns false if the member must be asked again. */
    @FunctionalInterface
    private interface Receiver {
        boolean accept(Member member, ByteBuffer response) throws PgraftException;
    }

    /** @param leftNanos the time until the deadline */
    ConfigChange(ConfigStore store, ConfigMembers members, LongSupplier leftNanos) {
        this.store = store;
        this.members = members;
        this.leftNanos = leftNanos;
    }

    /** Returns the rows that {@link ConfigRequest.Change} describes. */
    List<NamedRow> run(ConfigRequest.Change request, long deadlineNanos) throws PgraftException, InterruptedException {
        while (true) {
            final Configuration current = store.latest(deadlineNanos);
            final Configuration next = current.with(request, System.currentTimeMillis());
            final List<String> changed = Configuration.differences(current.values(), next.values());
            messages.clear();
            if (!changed.isEmpty()) {
                check(next, changed);
                if (!store.replace(next, leftNanos.getAsLong())) {
                    continue;
                }
            }
            final List<NamedRow> rows = new ArrayList<>(List.of(new NamedRow().value("version", next.version())));
            request.settings().keySet().stream()
                    .filter(name -> !changed.contains(name) && !next.values().containsKey(name))
                    .forEach(name -> rows.add(new NamedRow()
                            .value("notice", "the cluster has no value for \"" + name + "\"")
                            .value("hint", "The view pgraft.config shows its settings.")));
            await(next, changed.isEmpty() ? request.settings().keySet() : changed);
            messages.forEach((message, names) -> rows.add(new NamedRow()
                    .value(message.level(), message.text() + " on " + String.join(", ", names))
                    .value("hint", message.hint())));
            return rows;
        }
    }

    private void check(Configuration next, List<String> changed) throws PgraftException, InterruptedException {
        final List<Member> missing = askRunning(
                ConfigQuestionProto.newBuilder()
                        .setKind(ConfigQuestionProto.Kind.CHECK)
                        .addAllSettings(next.settings()),
                (member, response) -> {
                    if (!Responses.isOk(response)) {
                        throw new PgraftException(
                                SqlState.BAD_ARGUMENT,
                                "server \"" + member.name() + "\" cannot use this configuration: "
                                        + Responses.failure(response).message(),
                                "Nothing was changed.",
                                "Correct the change. If only this server cannot use it, correct or stop the server.");
                    }
                    NamedRow.decodeAll(response)
                            .forEach(row -> warn(member.name(), row.get("warning"), row.get("hint")));
                    return true;
                });
        for (Member member : missing) {
            // A member that misses two steps of TLS could not connect again.
            if (member.running() || changed.contains(SharedSettings.TLS)) {
                throw new PgraftException(
                        SqlState.NOT_ACCEPTED,
                        "server \"" + member.name() + "\" has not checked the change",
                        "Nothing was changed.",
                        member.running()
                                ? "Retry, or increase pgraft.command_timeout. If the server hangs, stop it."
                                : "All members must run to change " + SharedSettings.TLS + ".");
            }
        }
    }

    /** The change is stored, so nothing is an error any more. */
    private void await(Configuration stored, Collection<String> names) throws InterruptedException {
        final String see = "The change is stored. The view pgraft.config shows when it is in use.";
        try {
            for (Member member : askRunning(
                    ConfigQuestionProto.newBuilder().setKind(ConfigQuestionProto.Kind.PROGRESS),
                    (asked, response) -> Responses.isOk(response)
                            && hasProcessed(asked.name(), MemberSettings.of(response), stored, names))) {
                warn(
                        member.name(),
                        "the change is not in use yet",
                        member.running() ? see : "A member that is down checks and uses it when it returns.");
            }
            remaining.forEach(this::warnOfOwnValues);
        } catch (PgraftException e) {
            warn("all members", "no leader confirms that the change is in use", see);
        }
    }

    private void warnOfOwnValues(String name, Map<String, String> values) {
        final boolean differ = Set.copyOf(values.values()).size() > 1;
        values.keySet().stream()
                .filter(member -> differ && !values.get(member).isEmpty())
                .forEach(member -> warn(
                        member,
                        "\"" + name + "\" now has the server's own value",
                        "The members differ. Remove it from the files, or set it for the cluster."));
    }

    private boolean hasProcessed(String member, MemberSettings answer, Configuration stored, Collection<String> names) {
        if (answer.version() < stored.version()) {
            return false;
        }
        if (!answer.error().isEmpty()) {
            warn(member, "the configuration has failed", "The view pgraft.config shows the reason.");
            return true;
        }
        for (String name : names) {
            final ServerSetting setting = answer.get(name);
            if (answer.uses(name) && !stored.values().containsKey(name)) {
                remaining.computeIfAbsent(name, first -> new HashMap<>()).put(member, setting.written());
            }
            if (answer.uses(name)
                    && answer.version() == stored.version()
                    && setting.differsFrom(stored.values().get(name))) {
                warn(
                        member,
                        "\"" + name + "\" has another source (" + setting.source() + ")",
                        switch (setting.source()) {
                            case ServerSetting.ALTER_SYSTEM -> "Run ALTER SYSTEM RESET there, and reload.";
                            case "pgraft" -> "The function pgraft_overridden_settings() shows the reason.";
                            default -> "That value takes precedence until you remove it there.";
                        });
            } else if (setting.isPending()) {
                add(member, new Message("notice", "\"" + name + "\" needs a restart", "Run SELECT pgraft_restart()."));
            }
        }
        return true;
    }

    /**
     * Asks the members until each has answered or is down. The leader decides who is down, so a member that is only
     * slow, or cut off from this one, is not skipped.
     *
     * @return the members without an answer
     */
    private List<Member> askRunning(ConfigQuestionProto.Builder question, Receiver receiver)
            throws PgraftException, InterruptedException {
        final ByteBuffer bytes = Messages.encode(question);
        final Map<Integer, CompletableFuture<ByteBuffer>> open = new HashMap<>();
        final Set<Integer> done = new HashSet<>();
        final long availableNanos = leftNanos.getAsLong();
        List<Member> all = members.all(availableNanos);
        while (true) {
            final List<Member> missing = new ArrayList<>();
            for (Member member : all) {
                final int node = member.node();
                if (!done.contains(node)
                        && member.running()
                        && open.computeIfAbsent(
                                        node, first -> members.ask(node, bytes.duplicate(), leftNanos.getAsLong()))
                                .isDone()) {
                    final ByteBuffer response = open.remove(node).join();
                    if (!Responses.isError(response, SqlState.NOT_ACCEPTED) && receiver.accept(member, response)) {
                        done.add(node);
                    }
                }
                if (!done.contains(node)) {
                    missing.add(member);
                }
            }
            // After the check, the log entry needs time, too.
            if (missing.stream().noneMatch(Member::running)
                    || leftNanos.getAsLong() < TimeUnit.MILLISECONDS.toNanos(10 * POLL_MILLIS)) {
                return missing;
            }
            Thread.sleep(POLL_MILLIS);
            final long timeoutNanos = leftNanos.getAsLong();
            try {
                all = members.all(timeoutNanos);
            } catch (PgraftException e) {
                // The error names the one that has used most of the time: the leader, or a missing member.
                if (timeoutNanos > availableNanos / 2 || !e.failure().equals(Errors.readTimedOut())) {
                    throw e;
                }
                return missing;
            }
        }
    }

    private void warn(String member, String text, String hint) {
        add(member, new Message("warning", text, hint));
    }

    private void add(String member, Message message) {
        messages.computeIfAbsent(message, first -> new TreeSet<>()).add(member);
    }
}
