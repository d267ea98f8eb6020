package org.pgraft.chaos;

/** Fault injectors that can be installed in a node before its first start. */
public enum Injector {
    /** Power failures and disk errors: {@link org.pgraft.faults.FaultyDisk}. */
    FAULTY_DISK,
    /** Faults inside the JVM: {@link org.pgraft.faults.JvmAgent}. */
    JVM_AGENT,
    /** Wrong clocks: {@link org.pgraft.faults.NodeClock}. */
    CLOCK,
    /** Slow connections: {@link org.pgraft.faults.SlowLink}. */
    SLOW_LINK,
    /** A peer port without TLS, so that the test can act as a member: {@link Candidate}. */
    OPEN_PORT
}
