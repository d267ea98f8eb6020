package org.pgraft.fauxdb.harness;

import com.mongodb.client.MongoClient;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.bson.BsonDocument;

/** A real MongoDB server. It is a replica set with one member, so that it has retryable writes, as FauxDB has. */
public final class TestMongodb implements AutoCloseable {
    private final Path directory;
    private final Process process;
    private final MongoClient client;

    public TestMongodb() {
        int port = Programs.freePort();
        try {
            directory = Files.createTempDirectory("fauxdb-mongodb");
            process = new ProcessBuilder(
                            Programs.mongoTool("mongod"),
                            "--replSet=peer",
                            "--port=" + port,
                            "--dbpath=" + directory,
                            "--nounixsocket")
                    .redirectErrorStream(true)
                    .redirectOutput(directory.resolve("log").toFile())
                    .start();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        client = MongoClients.create("mongodb://127.0.0.1:" + port + "/?directConnection=true&w=1&journal=true");
        MongoDatabase admin = client.getDatabase("admin");
        admin.runCommand(BsonDocument.parse("{replSetInitiate: {}}"));
        Programs.await(
                "MongoDB is the primary",
                () -> admin.runCommand(BsonDocument.parse("{hello: 1}")).getBoolean("isWritablePrimary"));
    }

    /** Its writes wait for the disk. */
    public MongoDatabase database(String name) {
        return client.getDatabase(name);
    }

    public ProcessHandle process() {
        return process.toHandle();
    }

    @Override
    public void close() {
        client.close();
        process.destroyForcibly().onExit().join();
        Programs.run(List.of("rm", "-rf", directory.toString()));
    }
}
