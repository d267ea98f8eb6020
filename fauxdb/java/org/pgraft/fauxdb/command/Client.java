package org.pgraft.fauxdb.command;

import org.pgraft.fauxdb.storage.Account;

/** The state of one connection of a client. Its commands run one after the other. */
public final class Client {
    final long id;
    /** The address at which the client has reached this instance. */
    final String localAddress;

    final String remoteAddress;

    /** The role that has logged in; otherwise null. */
    volatile String user;

    /** The same role with its keys. */
    volatile Account account;

    volatile String application;
    volatile Login login;
    volatile LastWrite lastWrite = LastWrite.NONE;

    public Client(long id, String localAddress, String remoteAddress) {
        this.id = id;
        this.localAddress = localAddress;
        this.remoteAddress = remoteAddress;
    }

    public boolean isLoggedIn() {
        return user != null;
    }

    /** Null without a login. */
    public String user() {
        return user;
    }

    void logIn(Account next) {
        account = next;
        user = next == null ? null : next.name();
    }
}
