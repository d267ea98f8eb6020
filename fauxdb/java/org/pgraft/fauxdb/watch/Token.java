package org.pgraft.fauxdb.watch;

import de.bwaldvogel.mongo.bson.BsonTimestamp;
import de.bwaldvogel.mongo.bson.Document;
import java.util.HexFormat;
import org.pgraft.fauxdb.bson.Code;

/** A resume token: how far a stream has come. The texts of later tokens sort after those of earlier ones. */
public record Token(long position, Kind kind) {
    /** The ordinals are part of the text, which applications store. */
    enum Kind {
        /** After a time that a client has chosen. */
        TIME,
        /** After a change. */
        CHANGE,
        /** After a change that ends the stream. The next event is "invalidate". */
        ENDING,
        /** After the event "invalidate". */
        INVALIDATE
    }

    private static final long NANOS = 1_000_000_000;

    static Token parse(Document token) {
        if (!(token.get("_data") instanceof String text && text.matches("[0-7][0-9A-F]{15}0[0-3]"))) {
            throw Code.InvalidResumeToken.error("the resume token is invalid, or not from FauxDB");
        }
        return new Token(HexFormat.fromHexDigitsToLong(text, 0, 16), Kind.values()[text.charAt(17) - '0']);
    }

    /** The token after which the changes at this time and later follow. */
    static Token before(BsonTimestamp time) {
        return new Token(
                Math.max(0, (time.getValue() >>> 32) * NANOS + Math.min(time.getValue() & 0xffffffffL, NANOS) - 1),
                Kind.TIME);
    }

    /** A position as a time of MongoDB. Its counter has the nanoseconds. */
    public static BsonTimestamp clusterTime(long position) {
        return new BsonTimestamp(((position / NANOS) << 32) + position % NANOS);
    }

    Document toDocument() {
        return new Document("_data", HexFormat.of().withUpperCase().toHexDigits(position) + "0" + kind.ordinal());
    }
}
