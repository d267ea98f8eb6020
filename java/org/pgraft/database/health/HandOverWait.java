package org.pgraft.database.health;

/** What a primary waits for before it hands over to another server, in the usual order. */
public enum HandOverWait {
    NONE(""),
    SUCCESSOR_FAULT("the successor to work again"),
    SITE("a response of the other site"),
    REPLAY("the replay of the successor"),
    PREWARM("the successor to load the data in use"),
    MEMBERS("the members that must elect the next primary"),
    LEADER("another Raft leader"),
    CHECKPOINT("a checkpoint"),
    TRIAL("a test of its next start"),
    POOLERS("the open transactions of poolers"),
    COMMITS("commits in progress"),
    POSTPONED("the next attempt; its server log has the reason");

    private final String subject;

    HandOverWait(String subject) {
        this.subject = subject;
    }

    /** What operators see. */
    public Condition condition() {
        final Condition general = Activity.HANDING_OVER.condition();
        return this == NONE
                ? general
                : new Condition(
                        general.state(),
                        new Obstacle(
                                general.obstacle().cause() + ", waiting for " + subject,
                                general.obstacle().hint()));
    }
}
