package org.pgraft.chaos;

import java.util.List;

/** Checks that a node votes for at most one candidate in a term, even after a restart (Raft paper, section 5.2). */
final class VoteChecker {
    private VoteChecker() {}

    /** Checks the responses of a node to two candidates in the same term. */
    static List<Violation> check(String voter, long term, Candidate.Response first, Candidate.Response second) {
        return first.granted() && second.granted()
                ? List.of(new Violation("votes", voter + " voted for two candidates in term " + term))
                : List.of();
    }
}
