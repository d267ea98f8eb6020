package org.pgraft.chaos;

import java.util.List;
import java.util.stream.IntStream;

/** The keys of one round. Each round uses its own prefix. */
final class Keys {
    private static final int REGISTERS = 4;

    private final String prefix;

    Keys(int round) {
        prefix = "chaos/" + round + "/";
    }

    /** Prefix of keys that are written once. */
    String oncePrefix() {
        return prefix + "once/";
    }

    String once(int client, int count) {
        return oncePrefix() + client + "/" + count;
    }

    String counter() {
        return prefix + "counter";
    }

    /** Keys that all clients overwrite. */
    List<String> registers() {
        return IntStream.range(0, REGISTERS)
                .mapToObj(i -> prefix + "register/" + i)
                .toList();
    }

    /** Prefix of all keys except those of the lock. */
    String prefix() {
        return prefix;
    }

    /** Name of the lock for which the lock clients compete. */
    String lock() {
        return prefix + "lock";
    }

    /** The key that represents a lease in the queue of the lock. */
    String lockKey(long lease) {
        return "/pgraft/lock/" + lock().replace("/", "%2F") + "/" + String.format("%016x", lease);
    }

    /** Written by the lock holder, with its fencing token. */
    String fenced() {
        return prefix + "fenced";
    }

    String alive(int node) {
        return prefix + "alive/" + node;
    }
}
