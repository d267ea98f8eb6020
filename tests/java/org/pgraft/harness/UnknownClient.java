package org.pgraft.harness;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Random;

/** A client at the peer port that is not a member. It sends raw bytes or HTTP/2 frames. Not thread-safe. */
public final class UnknownClient implements AutoCloseable {
    public static final int DATA = 0;
    public static final int HEADERS = 1;
    public static final int RST_STREAM = 3;
    public static final int SETTINGS = 4;
    public static final int PING = 6;
    public static final int CONTINUATION = 9;
    static final int END_HEADERS = 4;

    private static final byte[] PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(StandardCharsets.US_ASCII);
    private static final int TIMEOUT_MILLIS = 30_000;

    private final Socket socket = new Socket();

    public UnknownClient(TestNode node) throws IOException {
        socket.connect(new InetSocketAddress(node.host().address(), node.host().raftPort()), TIMEOUT_MILLIS);
        socket.setSoTimeout(TIMEOUT_MILLIS);
    }

    public void send(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    /** Sends the HTTP/2 connection preface. */
    public void sendPreface() throws IOException {
        send(PREFACE);
        send(frame(SETTINGS, 0, 0));
    }

    public void sendHalfAPreface() throws IOException {
        send(java.util.Arrays.copyOf(PREFACE, PREFACE.length / 2));
    }

    /** Starts a gRPC call. */
    public void sendCall(String path, int stream) throws IOException {
        send(frame(HEADERS, END_HEADERS, stream, callHeaders(path)));
    }

    /** Waits until the server closes the connection. Returns false after a timeout. */
    public boolean isDisconnected() {
        try {
            byte[] buffer = new byte[4096];
            int read;
            do {
                read = socket.getInputStream().read(buffer);
            } while (read >= 0);
            return true;
        } catch (java.net.SocketTimeoutException e) {
            return false;
        } catch (IOException e) {
            return true;
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }

    /** Encodes an HTTP/2 frame (RFC 9113, section 4.1). */
    public static byte[] frame(int type, int flags, int stream, byte... payload) {
        ByteBuffer out = ByteBuffer.allocate(9 + payload.length);
        out.put((byte) (payload.length >> 16)).putShort((short) payload.length);
        out.put((byte) type).put((byte) flags).putInt(stream).put(payload);
        return out.array();
    }

    /** Encodes the headers of a gRPC call in HPACK, without indexing (RFC 7541). */
    public static byte[] callHeaders(String path) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.write(0x83); // :method POST
        out.write(0x86); // :scheme http
        out.write(0x04); // :path
        text(out, path);
        out.write(0x01); // :authority
        text(out, "unknown");
        header(out, "content-type", "application/grpc");
        header(out, "te", "trailers");
        return out.toByteArray();
    }

    public static void header(ByteArrayOutputStream out, String name, String value) {
        out.write(0);
        text(out, name);
        text(out, value);
    }

    private static void text(ByteArrayOutputStream out, String text) {
        byte[] bytes = text.getBytes(StandardCharsets.US_ASCII);
        if (bytes.length > 126) {
            throw new IllegalArgumentException("header longer than 126 bytes: " + text);
        }
        out.write(bytes.length);
        out.writeBytes(bytes);
    }

    public static byte[] random(Random random, int most) {
        byte[] bytes = new byte[1 + random.nextInt(most)];
        random.nextBytes(bytes);
        return bytes;
    }
}
