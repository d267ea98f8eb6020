package org.pgraft.fauxdb.harness;

import java.io.IOException;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import org.bson.BsonDocument;
import org.bson.BsonString;
import org.bson.RawBsonDocument;
import org.bson.codecs.BsonDocumentCodec;

/** Messages of the wire protocol, for what a driver would not do. */
public final class Wire {
    private Wire() {}

    public static ByteBuffer bytes(int length) {
        return ByteBuffer.allocate(length).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** An OP_MSG without flags. */
    public static byte[] message(ByteBuffer body) {
        return bytes(21 + body.remaining())
                .putInt(21 + body.remaining())
                .putInt(1)
                .putInt(0)
                .putInt(2013)
                .putInt(0)
                .put((byte) 0)
                .put(body)
                .array();
    }

    public static byte[] message(String database, BsonDocument command) {
        return message(new RawBsonDocument(command.append("$db", new BsonString(database)), new BsonDocumentCodec())
                .getByteBuffer()
                .asNIO());
    }

    public static Socket connect(TestFauxdb server) throws IOException {
        Socket socket = new Socket("127.0.0.1", server.port());
        socket.setSoTimeout(60_000);
        return socket;
    }

    /** The reply; null if the server has closed the connection. */
    public static BsonDocument reply(Socket socket) throws IOException {
        try {
            byte[] header = socket.getInputStream().readNBytes(21);
            return header.length < 21
                    ? null
                    : new RawBsonDocument(socket.getInputStream()
                            .readNBytes(bytes(21).put(header).getInt(0) - 21));
        } catch (SocketException e) {
            return null;
        }
    }
}
