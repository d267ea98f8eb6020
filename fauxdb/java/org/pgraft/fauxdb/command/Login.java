package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.BinData;
import de.bwaldvogel.mongo.bson.Document;
import de.bwaldvogel.mongo.exception.MongoServerError;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.storage.Account;
import org.pgraft.fauxdb.storage.Keys;
import org.pgraft.fauxdb.storage.Sql;
import org.pgraft.fauxdb.storage.SqlFailure;
import org.pgraft.fauxdb.storage.Work;
import org.slf4j.LoggerFactory;

/**
 * A login in progress, with SCRAM-SHA-256 (RFC 5802 and 7677). PostgreSQL stores the same secret that MongoDB needs, so
 * the users are its roles. An unknown user gets a made-up salt, and fails only at the end.
 *
 * @param transcript the first two messages; null after the proof was accepted
 */
record Login(
        String user,
        String secret,
        String nonce,
        String transcript,
        byte[] storedKey,
        byte[] serverKey,
        boolean skipEmptyExchange) {
    static final String MECHANISM = "SCRAM-SHA-256";

    private static final Pattern FIRST = Pattern.compile("[ny],,(n=([^,\0]+),r=([^,]+).*)");
    private static final Pattern FINAL = Pattern.compile("(c=(?:biws|eSws),r=([^,]+)),p=([A-Za-z0-9+/]{43}=)");
    private static final SecureRandom RANDOM = new SecureRandom();
    private static final byte[] SALT_KEY = random();

    private static byte[] random() {
        byte[] bytes = new byte[32];
        RANDOM.nextBytes(bytes);
        return bytes;
    }

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }

    private static byte[] hmac(byte[] key, String message) {
        try {
            Mac mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(key, "HmacSHA256"));
            return mac.doFinal(message.getBytes(StandardCharsets.UTF_8));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException(e);
        }
    }

    private static Matcher payload(Call call, Pattern pattern) {
        Matcher message = pattern.matcher(
                call.fields().get("payload") instanceof BinData data
                        ? new String(data.getData(), StandardCharsets.UTF_8)
                        : "");
        if (!message.matches()) {
            throw failed();
        }
        return message;
    }

    private static MongoServerError failed() {
        return Code.AuthenticationFailed.error("Authentication failed.");
    }

    private static Document reply(boolean done, String payload) {
        return new Document("conversationId", 1)
                .append("done", done)
                .append("payload", new BinData(payload.getBytes(StandardCharsets.UTF_8)));
    }

    /** Null unless the role may use FauxDB. */
    private static String secretOf(Call call, String user) {
        try (Work work = call.services().postgres().openOwn()) {
            return work.query(Sql.of("SELECT fauxdb.password(?)", user), row -> row.getString(1))
                    .get(0);
        }
    }

    static Document start(Call call) {
        if (!call.fields().string("mechanism").equals(MECHANISM)) {
            throw Code.MechanismUnavailable.error("FauxDB supports only the mechanism " + MECHANISM);
        }
        Matcher first = payload(call, FIRST);
        String user = first.group(2).replace("=2C", ",").replace("=3D", "=");
        String secret = secretOf(call, user);
        // SCRAM-SHA-256$iterations:salt$stored key:server key
        String[] parts = secret != null
                ? secret.split("[$:]")
                : new String[] {
                    "", "4096", base64(Arrays.copyOf(hmac(SALT_KEY, user), 16)), base64(random()), base64(random())
                };
        // Node.js drivers up to 6.3 cut the nonce at a "=".
        String nonce = first.group(3) + HexFormat.of().formatHex(random());
        String answer = "r=" + nonce + ",s=" + parts[2] + ",i=" + parts[1];
        call.client().login = new Login(
                user,
                secret,
                nonce,
                first.group(1) + "," + answer,
                Base64.getDecoder().decode(parts[3]),
                Base64.getDecoder().decode(parts[4]),
                Boolean.TRUE.equals(call.fields().document("options").get("skipEmptyExchange")));
        return reply(false, answer);
    }

    static Document proceed(Call call) {
        Login login = call.client().login;
        call.client().login = null;
        if (login == null) {
            throw failed();
        }
        if (login.transcript == null) {
            return reply(true, "");
        }
        Matcher last = payload(call, FINAL);
        String signed = login.transcript + "," + last.group(1);
        byte[] clientKey = hmac(login.storedKey, signed);
        byte[] proof = Base64.getDecoder().decode(last.group(3));
        for (int i = 0; i < clientKey.length; i++) {
            clientKey[i] ^= proof[i];
        }
        if (!MessageDigest.isEqual(Keys.sha256(clientKey), login.storedKey)
                || !last.group(2).equals(login.nonce)) {
            throw login.refuse(call, "wrong password, or the role is not a user of FauxDB");
        }
        // A client can wait for any time between its messages.
        if (!login.secret.equals(secretOf(call, login.user))) {
            throw login.refuse(call, "the role has changed during the login");
        }
        Account account = new Account(login.user, login.secret, base64(clientKey));
        try {
            call.services().postgres().accounts().admit(account);
        } catch (SqlFailure e) {
            throw e.isRefusedLogin() ? login.refuse(call, e.getCause().getMessage()) : e;
        }
        call.client().logIn(account);
        call.client().login =
                login.skipEmptyExchange ? null : new Login(login.user, null, null, null, null, null, false);
        return reply(login.skipEmptyExchange, "v=" + base64(hmac(login.serverKey, signed)));
    }

    private MongoServerError refuse(Call call, String reason) {
        LoggerFactory.getLogger(Login.class)
                .warn(
                        "authentication failed for user \"{}\" from {}: {}",
                        user.replaceAll("\\p{Cntrl}", "?"),
                        call.client().remoteAddress,
                        reason);
        return failed();
    }

    static Document logout(Call call) {
        call.client().logIn(null);
        return new Document();
    }
}
