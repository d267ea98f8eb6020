package org.pgraft.chaos;

/**
 * An interval in which a client certainly held the lock, in nanoseconds of the test's clock.
 *
 * @param client number of the client
 * @param token fencing token
 * @param from when the client received the lock
 * @param until when the lease could expire at the earliest, or when the client started to release the lock
 */
record LockInterval(int client, long token, long from, long until) {
    @Override
    public String toString() {
        return "client " + client + " with token " + token;
    }
}
