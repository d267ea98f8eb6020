package org.pgraft.consensus.membership;

import java.util.Optional;
import java.util.function.IntFunction;
import org.pgraft.consensus.peer.ConnectionFailure;
import org.pgraft.node.protocol.Failure;
import org.pgraft.node.protocol.SqlState;
import org.pgraft.node.runtime.Errors;
import org.pgraft.node.runtime.NodeLabels;
import org.pgraft.store.MemberRecord;

/** Errors of membership changes. Immutable. */
record MembershipErrors(NodeLabels labels) {
    /** With the names in the member table. */
    static MembershipErrors of(IntFunction<Optional<MemberRecord>> table) {
        return new MembershipErrors(
                new NodeLabels(id -> table.apply(id).map(MemberRecord::name).orElse("")));
    }

    /**
     * @param matchIndex highest index in the learner's log, -1 if the log is empty
     * @param lastIndex highest index in the leader's log
     */
    Failure stillCatchingUp(int learner, long matchIndex, long lastIndex) {
        return new Failure(
                SqlState.OUTCOME_UNKNOWN,
                labels.of(learner) + " is not a member yet: it is still catching up",
                (matchIndex < 0 ? "The end of its log is not known yet" : "Its log ends at index " + matchIndex)
                        + "; the leader's log ends at index " + lastIndex
                        + ". The node becomes a member automatically when it has caught up.",
                "To wait for it, run the same call again, if necessary with a higher pgraft.command_timeout."
                        + " pgraft_members() shows the progress. To cancel, run " + removeCommand(learner) + ".");
    }

    Failure learnerStoppedResponding(int learner, String address) {
        return new Failure(
                SqlState.WRONG_STATE,
                labels.of(learner) + " was not added: it stopped responding while it was catching up",
                "The members of the cluster are unchanged.",
                "Check that the server is running and that the members can connect to " + address
                        + ". Then run the same call" + " again.");
    }

    /** The new node of a replacement is a member, but is down. */
    Failure newNodeDown(int newNode, int oldNode) {
        return new Failure(
                SqlState.WRONG_STATE,
                labels.of(oldNode) + " was not removed: " + labels.of(newNode)
                        + ", which replaces it, does not respond",
                "The new node is already a member. Without " + labels.of(oldNode)
                        + ", the cluster would tolerate fewer failures" + " than before.",
                "Start the server of " + labels.of(newNode)
                        + ", and run the same call again. To cancel the replacement, run " + removeCommand(newNode)
                        + ".");
    }

    Failure changeInProgress(int learner) {
        return new Failure(
                SqlState.NOT_ACCEPTED,
                "another membership change is in progress",
                "At present, " + labels.of(learner) + " is catching up to become a member. Nothing was changed.",
                "Retry when pgraft_members() shows " + labels.of(learner)
                        + " as a voter. To cancel the other change, run " + removeCommand(learner) + ".");
    }

    /**
     * @param change the refused change, for example "adding node 4"
     * @param quorum the quorum after that change
     */
    static Failure noQuorum(String change, ReachableVoters quorum) {
        return new Failure(
                SqlState.WRONG_STATE,
                change + " would leave the cluster without a majority",
                "Only " + quorum.reachable() + " of " + quorum.size()
                        + " members would be reachable. A node that has not joined yet"
                        + " does not count. Nothing was changed.",
                "Start the members that are down, and run the same call again. If a member is lost, remove it with"
                        + " pgraft_remove_node() or replace it with pgraft_replace_node().");
    }

    /** Another directory answers at a member's address. */
    Failure reinstalled(int node, String address) {
        return new Failure(
                SqlState.WRONG_STATE,
                labels.of(node) + " is a member, but its server at " + address + " has another pgraft directory",
                "The votes and the log of the member are in its original directory.",
                "Restore the original directory. If it is lost, run pgraft join --replace NAME there. Without"
                        + " pgraft init or without a primary, run "
                        + Errors.replaceCommand(node, address) + ".");
    }

    /** The server of a lost member has created a second cluster. */
    Failure memberOfOtherCluster(int node, String address) {
        return new Failure(
                SqlState.WRONG_STATE,
                labels.of(node) + " at " + address + " is a member of another cluster with the same name",
                "Nothing was changed.",
                "Stop its server, delete its pgraft directory and the file pgraft.identity in its data directory,"
                        + " start it, and run the same call again.");
    }

    static Failure neverMember(int node) {
        return new Failure(SqlState.NO_SUCH_OBJECT, "node " + node + " is not a member", "", "");
    }

    /** The name of a new server is unknown until it responds, and users of {@code pgraft join} know no ids. */
    Failure couldNotConnect(int node, String address, ConnectionFailure failure) {
        final String server = labels.names().apply(node).isEmpty() ? "the new server" : labels.of(node);
        return new Failure(
                SqlState.CANNOT_CONNECT,
                "could not connect to " + server + " at " + address,
                "The node was not added: " + failure.reason() + ".",
                failure.hint()
                        + " On the new server, pgraft.listen_address must not be 127.0.0.1, the default. The port is"
                        + " pgraft.port, not that of PostgreSQL.");
    }

    /** See {@link Membership} on ids and addresses. */
    static Failure idInUse(int id, String knownAddress, String requestedAddress) {
        return new Failure(
                SqlState.WRONG_STATE,
                "node " + id + " has the address " + knownAddress + ", not " + requestedAddress,
                "A node id belongs permanently to the address with which it was first added, even if that failed or"
                        + " the node was removed.",
                "If it is the same server, use the address " + knownAddress
                        + ". Otherwise, set pgraft.node_id on the new server to an id that this cluster has never"
                        + " used. If that server was already asked to join, also delete its pgraft directory and the"
                        + " file pgraft.identity in its data directory.");
    }

    Failure addressInUse(int member, String address) {
        return new Failure(
                SqlState.WRONG_STATE,
                labels.of(member) + " is already a member at " + address,
                "",
                "Specify pgraft.address and pgraft.port of the new node.");
    }

    static Failure invalidHost(String host) {
        return Errors.badArgument(
                "invalid host name or address: \"" + host + "\"",
                "Specify the host name or IP address at which the members can reach the node. A host name consists of"
                        + " letters, digits, hyphens and dots.");
    }

    private static String removeCommand(int node) {
        return "SELECT pgraft_remove_node(" + node + ")";
    }
}
