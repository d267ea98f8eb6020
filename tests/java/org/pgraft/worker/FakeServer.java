package org.pgraft.worker;

/** A server that ignores all calls. */
final class FakeServer implements ServerCalls {
    @Override
    public void wakeWorker() {}

    @Override
    public void wakeSession(int procno) {}

    @Override
    public void log(int level, byte[] utf8) {}

    @Override
    public void event(int kind, byte[] utf8) {}

    @Override
    public long boottimeNanos() {
        return 0;
    }
}
