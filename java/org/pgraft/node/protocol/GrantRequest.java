package org.pgraft.node.protocol;

import java.nio.ByteBuffer;

/**
 * Requests that change the grants on keys. The engine does not interpret role names; sessions find out which roles
 * their user has. Immutable.
 */
public sealed interface GrantRequest extends Request {
    /** The right to read, a bit. */
    int READ = 1;

    /** The right to write, a bit. */
    int WRITE = 2;

    /** Both rights. */
    int ALL = READ | WRITE;

    /**
     * Grants a role rights on all keys with a prefix. Body: role, prefix, rights (1). Response: 1 if the grants
     * changed, 0 otherwise (1).
     */
    record Grant(ByteBuffer role, ByteBuffer prefix, int rights) implements GrantRequest {
        @Override
        public String describe() {
            return text(rights, prefix) + " to " + Describe.key(role);
        }

        static Grant read(WireReader in) throws PgraftException {
            final Grant grant = new Grant(in.bytes(), in.bytes(), in.u8());
            Checks.grant(grant.role, grant.prefix, grant.rights);
            return grant;
        }
    }

    /** Revokes rights that were granted for exactly this prefix. Body and response: as for {@link Grant}. */
    record Revoke(ByteBuffer role, ByteBuffer prefix, int rights) implements GrantRequest {
        @Override
        public String describe() {
            return text(rights, prefix) + " from " + Describe.key(role);
        }

        static Revoke read(WireReader in) throws PgraftException {
            final Revoke revoke = new Revoke(in.bytes(), in.bytes(), in.u8());
            Checks.grant(revoke.role, revoke.prefix, revoke.rights);
            return revoke;
        }
    }

    /** Turns the enforcement of grants on or off. Body: 1 or 0 (1). Response: as for {@link Grant}. */
    record Enforce(boolean enforced) implements GrantRequest {
        @Override
        public String describe() {
            return enforced ? "on" : "off";
        }
    }

    private static String text(int rights, ByteBuffer prefix) {
        final String what = rights == ALL ? "read, write" : rights == READ ? "read" : "write";
        return what + " on \"" + Describe.key(prefix) + "\"";
    }
}
