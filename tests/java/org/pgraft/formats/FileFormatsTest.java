package org.pgraft.formats;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.pgraft.consensus.group.RaftGroup;
import org.pgraft.consensus.membership.DeclaredMembers;
import org.pgraft.consensus.peer.MovedMembers;
import org.pgraft.consensus.peer.MovedMembers.Move;
import org.pgraft.database.failover.FlushedWalFile;
import org.pgraft.database.rules.FlushedWal;
import org.pgraft.harness.Await;
import org.pgraft.node.identity.ClusterGeneration;
import org.pgraft.node.identity.Identity;
import org.pgraft.node.identity.IdentityFiles;
import org.pgraft.node.identity.KnownDirectory;
import org.pgraft.node.runtime.EngineException;
import org.pgraft.shared.credentials.CertifiedKey;
import org.pgraft.shared.credentials.CredentialsDirectory;
import org.pgraft.shared.credentials.Generation;
import org.pgraft.shared.credentials.SharedCredentials;
import org.pgraft.shared.os.DirectorySync;
import org.pgraft.shared.os.HostPort;
import org.pgraft.shared.os.MoveFile;
import org.pgraft.shared.postgres.WalEnd;
import org.pgraft.tool.machine.NodeFiles;
import org.pgraft.tool.network.Token;

/** This build reads the committed small files of all versions. Files with a private reader are tested next to it. */
final class FileFormatsTest {
    private static final String SECRET = "This is only a sample. Do not use it.";

    @TempDir
    Path temp;

    @Test
    void when_a_committed_identity_is_read_then_the_engine_and_the_tool_see_its_content() throws Exception {
        KnownDirectory peer = new KnownDirectory(new UUID(1, 2), 3, false);
        Map<Integer, String> members = Map.of(1, "db1.example:7001", 2, "[2001:db8::2]:7002");
        Formats.Step write = directory -> {
            IdentityFiles files = claim(directory);
            files.beginRun(77);
            files.becomeMember(Optional.of(new UUID(4, 5)));
            files.enter(6);
            files.entered();
            files.rememberMembers(members, node -> Optional.of(peer));
        };
        Formats.check("identity", temp, write, directory -> {
            NodeFiles tool = new NodeFiles(directory, directory);
            assertTrue(tool.isMember() && tool.hasMemberData() && tool.knowsOthers());
            assertEquals("sample", tool.clusterId());
            assertEquals(List.of(HostPort.parse(members.get(2))), tool.otherVoters());
            Identity identity = claim(directory).identity();
            assertTrue(identity.member());
            assertEquals(77, identity.run());
            assertEquals(Optional.of(new UUID(4, 5)), identity.predecessor());
            assertEquals(new ClusterGeneration(6, 0, false), identity.generation());
            assertEquals(members, identity.members());
            assertEquals(Map.of(2, peer), identity.peerDirectories());
        });
    }

    private static IdentityFiles claim(Path directory) throws EngineException {
        return IdentityFiles.claim(directory, directory, "sample", 1, DirectorySync.FSYNC);
    }

    @Test
    void when_the_group_of_a_cluster_is_named_then_it_has_the_committed_name() throws Exception {
        List<String> names = List.of(RaftGroup.idOf("sample") + "", RaftGroup.idOf("sämple", 1L << 40) + "");
        Formats.check(
                "group",
                temp,
                directory -> Files.write(directory.resolve("names"), names),
                directory -> assertEquals(Files.readAllLines(directory.resolve("names")), names));
    }

    @Test
    void when_committed_addresses_are_read_then_they_have_their_content() throws Exception {
        MoveFile own = new MoveFile(SampleMember.TIME, "new.example:7001", List.of("db2.example:7002", "[::1]:7003"));
        Map<Integer, Move> moves = Map.of(1, new Move("new.example:7001", 5), 2, new Move("[::1]:7002", 1L << 40));
        Formats.Step write = directory -> {
            own.write(directory);
            Files.write(
                    directory.resolve("addresses"),
                    ByteString.copyFrom(MovedMembers.encode(moves)).toByteArray());
            Files.writeString(directory.resolve("members"), "# A comment.\n1=db1.example:7001\n\n2=[::1]:7002\n");
        };
        Formats.check("addresses", temp, write, directory -> {
            assertEquals(Optional.of(own), MoveFile.read(directory));
            MovedMembers moved = new MovedMembers();
            moved.add(ByteBuffer.wrap(Files.readAllBytes(directory.resolve("addresses"))));
            assertEquals(moves, moved.all());
            assertEquals(
                    Map.of(1, "db1.example:7001", 2, "[::1]:7002"),
                    DeclaredMembers.read(directory.resolve("members")).addresses());
        });
    }

    @Test
    void when_a_committed_file_with_wal_positions_is_read_then_it_has_them() throws Exception {
        FlushedWal flushed = new FlushedWal(Map.of(0, new WalEnd(2, 1L << 33), 3, new WalEnd(4, 5)));
        Formats.Step write = directory -> {
            try (FlushedWalFile file = new FlushedWalFile(directory)) {
                file.write(flushed);
                Await.until("the file is written", () -> file.read().equals(flushed));
            }
        };
        Formats.check("wal", temp, write, directory -> {
            try (FlushedWalFile file = new FlushedWalFile(directory)) {
                assertEquals(flushed, file.read());
            }
        });
    }

    @Test
    void when_a_committed_token_is_parsed_then_it_has_its_content() throws Exception {
        Token token = new Token("00000001", "0123456789abcdef".repeat(2), Instant.ofEpochMilli(SampleMember.TIME));
        Formats.check(
                "token",
                temp,
                directory -> Files.writeString(directory.resolve("token"), token.text() + "\n"),
                directory -> assertEquals(token, Token.parse(Files.readString(directory.resolve("token")))));
    }

    /** The sample is in the middle of a rotation, and both generations are derived as from {@code PGRAFT_SECRET}. */
    @Test
    void when_credentials_are_derived_from_a_secret_then_they_match_the_committed_ones() throws Exception {
        SharedCredentials derived =
                SharedCredentials.of("only-a-sample", derive(SECRET)).next(derive(SECRET + "ä"));
        Formats.Step write = directory -> {
            Files.write(directory.resolve("shared"), derived.encode());
            Files.writeString(directory.resolve("secret"), derived.used().scramSecret() + "\n");
        };
        Formats.check("credentials", temp, write, directory -> {
            SharedCredentials read = new CredentialsDirectory(directory).read();
            assertEquals(List.of("only-a-sample", 1L), List.of(read.clusterId(), read.step()));
            for (int i = 0; i < 2; i++) {
                assertEquals(
                        facts(read.accepted().get(i)), facts(derived.accepted().get(i)));
            }
            assertEquals(
                    Files.readString(directory.resolve("secret")), read.used().scramSecret() + "\n");
        });
    }

    /** The names of join tokens depend on these lines, so another text would revoke them. */
    @Test
    void when_the_secrets_of_the_members_are_written_then_they_match_the_committed_ones() throws Exception {
        CredentialsDirectory own = new CredentialsDirectory(Files.createTempDirectory(temp, "credentials"));
        own.derive(SharedCredentials.of("only-a-sample", derive(SECRET)));
        String secrets = Files.readString(own.secrets());
        Formats.check(
                "secrets",
                temp,
                directory -> Files.writeString(directory.resolve("secrets"), secrets),
                directory -> assertEquals(Files.readString(directory.resolve("secrets")), secrets));
    }

    /** The sources must contain no private keys, so their checksums take their places. */
    private static Generation derive(String secret) throws Exception {
        Generation real = Generation.derive(secret);
        return new Generation(
                withoutKey(real.root()),
                withoutKey(real.authority()),
                real.role(),
                real.password(),
                real.statusToken());
    }

    private static CertifiedKey withoutKey(CertifiedKey pair) throws Exception {
        byte[] sum = MessageDigest.getInstance("SHA-256").digest(pair.key().getBytes(StandardCharsets.US_ASCII));
        return new CertifiedKey(pair.certificate(), HexFormat.of().formatHex(sum));
    }

    /** All but the dates, serial numbers and signatures, which differ between two derivations. */
    private static List<Object> facts(Generation generation) throws IOException {
        List<Object> facts =
                new ArrayList<>(List.of(generation.role(), generation.password(), generation.statusToken()));
        for (CertifiedKey pair : List.of(generation.root(), generation.authority())) {
            X509Certificate certificate = CertifiedKey.parse(pair.certificate());
            facts.addAll(List.of(pair.key(), certificate.getPublicKey(), certificate.getSubjectX500Principal()));
        }
        return facts;
    }
}
