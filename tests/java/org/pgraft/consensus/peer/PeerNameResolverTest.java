package org.pgraft.consensus.peer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import org.apache.ratis.thirdparty.io.grpc.CallOptions;
import org.apache.ratis.thirdparty.io.grpc.ManagedChannel;
import org.apache.ratis.thirdparty.io.grpc.StatusRuntimeException;
import org.apache.ratis.thirdparty.io.grpc.netty.NettyChannelBuilder;
import org.apache.ratis.thirdparty.io.grpc.stub.ClientCalls;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What callers learn if they cannot connect to a host. */
final class PeerNameResolverTest {
    /** {@code ConnectionFailure} looks for these texts. */
    @ParameterizedTest
    @CsvSource({"not..valid:1, Unable to resolve host not..valid", "localhost:1, io exception", "[::1]:1, io exception"
    })
    void when_a_call_fails_then_the_error_tells_whether_the_host_is_known(String target, String error) {
        PeerNameResolver.install();
        final ManagedChannel channel =
                NettyChannelBuilder.forTarget(target).usePlaintext().build();
        try {
            final StatusRuntimeException failure = assertThrows(
                    StatusRuntimeException.class,
                    () -> ClientCalls.blockingUnaryCall(channel, PeerService.CALL, CallOptions.DEFAULT, new byte[0]));
            assertEquals(
                    error,
                    failure.getStatus().getDescription().lines().findFirst().orElseThrow());
        } finally {
            channel.shutdownNow();
        }
    }
}
