package org.pgraft.consensus.peer;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.concurrent.CompletionStage;
import org.apache.ratis.thirdparty.io.grpc.MethodDescriptor;
import org.apache.ratis.thirdparty.io.grpc.ServerServiceDefinition;
import org.apache.ratis.thirdparty.io.grpc.Status;
import org.apache.ratis.thirdparty.io.grpc.stub.ServerCallStreamObserver;
import org.apache.ratis.thirdparty.io.grpc.stub.ServerCalls;
import org.apache.ratis.thirdparty.io.grpc.stub.StreamObserver;

/**
 * The gRPC service of pgraft on the peer port, in addition to that of Ratis. It transports messages
 * ({@link PeerMessage}) as unary calls or on a stream: lease requests, forwarded requests, reads on the leader,
 * handshakes and join requests.
 *
 * <p>Threads: gRPC's. The handler must not block; it responds through its future.
 */
public final class PeerService {
    public static final String SERVICE_NAME = "pgraft.Peer";

    /** Handles a message from another member. */
    @FunctionalInterface
    public interface Handler {
        /** Returns the response. If the stage fails, the call fails. */
        CompletionStage<byte[]> handle(byte[] request);
    }

    public static final MethodDescriptor<byte[], byte[]> CALL = method("Call", MethodDescriptor.MethodType.UNARY);

    /** See {@link PeerStream}. */
    static final MethodDescriptor<byte[], byte[]> STREAM =
            method("Converse", MethodDescriptor.MethodType.BIDI_STREAMING);

    private PeerService() {}

    private static MethodDescriptor<byte[], byte[]> method(String name, MethodDescriptor.MethodType type) {
        return MethodDescriptor.<byte[], byte[]>newBuilder()
                .setType(type)
                .setFullMethodName(MethodDescriptor.generateFullMethodName(SERVICE_NAME, name))
                .setRequestMarshaller(new Bytes())
                .setResponseMarshaller(new Bytes())
                .build();
    }

    public static ServerServiceDefinition definition(Handler handler) {
        return ServerServiceDefinition.builder(SERVICE_NAME)
                .addMethod(
                        CALL,
                        ServerCalls.asyncUnaryCall((byte[] request, StreamObserver<byte[]> observer) -> handler.handle(
                                        request)
                                .whenComplete((response, failure) -> {
                                    if (failure != null) {
                                        observer.onError(failed(failure));
                                    } else {
                                        observer.onNext(response);
                                        observer.onCompleted();
                                    }
                                })))
                .addMethod(
                        STREAM,
                        ServerCalls.asyncBidiStreamingCall(
                                responses -> new StreamHandler(handler, (ServerCallStreamObserver<byte[]>) responses)))
                .build();
    }

    private static RuntimeException failed(Throwable failure) {
        return Status.INTERNAL
                .withDescription(String.valueOf(failure.getMessage()))
                .asRuntimeException();
    }

    /**
     * The server side of a stream. It accepts the next request after it has responded to the previous one, so requests
     * do not accumulate.
     */
    private static final class StreamHandler implements StreamObserver<byte[]> {
        private final Handler handler;
        private final ServerCallStreamObserver<byte[]> responses;

        StreamHandler(Handler handler, ServerCallStreamObserver<byte[]> responses) {
            this.handler = handler;
            this.responses = responses;
            responses.disableAutoRequest();
            // Without this handler, a response to a cancelled call throws an exception.
            responses.setOnCancelHandler(() -> {});
            responses.request(1);
        }

        @Override
        public void onNext(byte[] request) {
            handler.handle(request).whenComplete((response, failure) -> {
                if (failure != null) {
                    responses.onError(failed(failure));
                } else {
                    responses.onNext(response);
                    responses.request(1);
                }
            });
        }

        @Override
        public void onError(Throwable failure) {
            // The client has disconnected.
        }

        @Override
        public void onCompleted() {
            responses.onCompleted();
        }
    }

    private static final class Bytes implements MethodDescriptor.Marshaller<byte[]> {
        @Override
        public InputStream stream(byte[] value) {
            return new ByteArrayInputStream(value);
        }

        @Override
        public byte[] parse(InputStream stream) {
            try {
                return stream.readAllBytes();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }
}
