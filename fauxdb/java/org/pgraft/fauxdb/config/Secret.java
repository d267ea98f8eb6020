package org.pgraft.fauxdb.config;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.sql.SQLException;
import org.postgresql.util.PasswordUtil;

/** Reads a password and prints its SCRAM secret, for "fauxdb user". The password then appears in no statement. */
public final class Secret {
    private Secret() {}

    public static void main(String[] arguments) throws IOException, SQLException {
        System.out.println(PasswordUtil.encodeScramSha256(
                new String(System.in.readAllBytes(), StandardCharsets.UTF_8).toCharArray()));
    }
}
