package org.pgraft.failover;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.pgraft.command.PgraftException;
import org.pgraft.command.WireReader;
import org.pgraft.command.WireWriter;
import org.pgraft.failover.ServerReport.Role;

/**
 * How much WAL each server is known to have flushed. A server that has less is outdated: its files went back in time, for
 * example by the restore of a backup. It can have confirmed commits that it no longer has.
 *
 * <p>Each value is a lower bound, and only grows. So members can exchange the values in any order, and an old value is never
 * wrong. A rewind or a copy needs no exception: when the server is consistent again, it has WAL of a later epoch, or more of
 * the same one. Immutable.
 *
 * @param ends the end of a flushed record, by node id
 */
public record FlushedWal(Map<Integer, WalEnd> ends) {
  /** Nothing is known. */
  public static final FlushedWal NONE = new FlushedWal(Map.of());

  public FlushedWal {
    ends = Map.copyOf(ends);
  }

  /** What a server has flushed; {@link WalEnd#EMPTY} if unknown. */
  public WalEnd of(int node) {
    return ends.getOrDefault(node, WalEnd.EMPTY);
  }

  /** Adds that a server must have the WAL up to an end. */
  public FlushedWal with(int node, WalEnd end) {
    if (end.compareTo(of(node)) <= 0) {
      return this;
    }
    final Map<Integer, WalEnd> all = new HashMap<>(ends);
    all.put(node, end);
    return new FlushedWal(all);
  }

  /** Adds what another member knows. */
  public FlushedWal with(FlushedWal other) {
    FlushedWal all = this;
    for (Map.Entry<Integer, WalEnd> end : other.ends.entrySet()) {
      all = all.with(end.getKey(), end.getValue());
    }
    return all;
  }

  /** Adds what a report shows. A primary sends only flushed WAL, so it has flushed whatever a standby has of its epoch. */
  public FlushedWal with(ServerReport server, FailoverState state) {
    final WalEnd end = server.flushedEnd();
    return state.promotion(end.epoch())
        .filter(promotion -> server.promotable() && state.isComparable(server))
        .map(promotion -> with(server.node(), end).with(promotion.node(), end))
        .orElse(this);
  }

  /** Returns the report, marked as outdated if the server has read all of its WAL, and has less than it had. */
  public ServerReport check(ServerReport server, FailoverState state, Rules rules) {
    final boolean replayed = server.role() == Role.STANDBY && server.ready() && server.promised() > 0;
    return replayed && !rules.mayReport(server.flushedEnd(), required(server.node(), state)) ? server.asOutdated() : server;
  }

  /** What a server must have. If it has admitted clients in an epoch, that includes the first record of this epoch. */
  public WalEnd required(int node, FailoverState state) {
    WalEnd required = of(node);
    for (Promotion promotion : state.promotions()) {
      if (promotion.node() == node && promotion.hasServed() && required.epoch() < promotion.epoch()) {
        required = new WalEnd(promotion.epoch(), 0);
      }
    }
    return required;
  }

  /**
   * Returns a change of the state if an outdated server has won an election, because the members that knew better did not
   * respond. The change records that commits may be lost, so that servers keep the files that can have them.
   */
  public Optional<FailoverState> correct(FailoverState state) {
    return state.promotions().stream()
        .filter(promotion -> !promotion.mayLackCommits())
        .filter(promotion -> of(promotion.node()).epoch() < promotion.epoch())
        .filter(promotion -> of(promotion.node()).compareTo(promotion.start()) > 0)
        .findFirst()
        .map(promotion -> state.with(promotion.asOutdated()));
  }

  /** Appends the binary format. */
  public WireWriter encode(WireWriter out) {
    return out.byNode(ends, (all, end) -> all.i64(end.epoch()).i64(end.position()));
  }

  /**
   * Reads what {@link #encode} has written.
   *
   * @throws PgraftException if the bytes are malformed
   */
  public static FlushedWal decode(WireReader in) throws PgraftException {
    return new FlushedWal(in.byNode(end -> new WalEnd(end.i64(), end.i64())));
  }
}
