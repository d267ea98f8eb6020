package org.pgraft.fauxdb.harness;

import java.io.UncheckedIOException;
import org.bson.BsonDocument;
import com.mongodb.client.MongoClients;
import com.mongodb.client.MongoDatabase;
import com.mongodb.client.MongoClient;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.nio.file.Path;

/** A real MongoDB server. It is a replica set with one member, so that it has retryable writes, as FauxDB has. */
public final class TestMongodb implements AutoCloseable {
private final Path directory;
private final Process process;
private final MongoClient client;

public TestMongodb() {
 int port = Programs.freePort();
 try {
  directory = Files.createTempDirectory("fauxdb-mongodb");
  process = new ProcessBuilder(Programs.mongoTool("mongod"), "--replSet=peer", "--port=" + port, "--dbpath=" + directory, "--nounixsocket").redirectErrorStream(true).redirectOutput(directory.resolve("log").toFile()).start();
 } catch (IOException e) { throw new UncheckedIOException(e); }
 client = MongoClients.create("mongodb://127.0.0.1:" + port + "/?directConnection=true&w=1&journal=true");
 MongoDatabase admin = client.getDatabase("admin");
 admin.runCommand(BsonDocument.parse("{replSetInitiate: {}}"));
 Programs.await("MongoDB is the primary", () -> admin.runCommand(BsonDocument.parse("{hello: 1}")).getBoolean("isWritablePrimary"));
}

/** Its writes wait for the disk. */
public MongoDatabase database(String name) { return client.getDatabase(name); }

public ProcessHandle process() { return process.toHandle(); }

@Override public void close() { client.close(); process.destroyForcibly().onExit().join(); Programs.run(List.of("rm", "-rf", directory.toString())); }
}
