package org.pgraft.fauxdb.command;

import de.bwaldvogel.mongo.bson.Document;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.pgraft.fauxdb.bson.Bson;
import org.pgraft.fauxdb.bson.Code;
import org.pgraft.fauxdb.config.Settings;
import org.pgraft.fauxdb.replica.Status;

/** The commands with which drivers and tools ask about the server. */
final class Information {
    private Information() {}

    static Document hello(Call call) {
        Document request = call.request().body();
        Document reply = call.services()
                .hello()
                .describe(!call.request().name().equals("hello"), call.client().localAddress)
                .append("connectionId", (int) call.client().id);
        reply.putIfNotNull("helloOk", request.get("helloOk"));
        reply.putIfNotNull(
                "saslSupportedMechs", request.containsKey("saslSupportedMechs") ? List.of(Login.MECHANISM) : null);
        return reply;
    }

    static Document buildInfo(Call call) {
        String version = call.services().settings().mongodbVersion();
        return new Document("version", version)
                .append(
                        "versionArray",
                        Stream.of((version + ".0").split("\\."))
                                .map(Integer::valueOf)
                                .toList())
                .append("modules", List.of())
                .append("bits", 64)
                .append("maxBsonObjectSize", Bson.MAX_SIZE)
                .append("fauxdb", true);
    }

    static Document connectionStatus(Call call) {
        List<Document> users = call.client().isLoggedIn()
                ? List.of(new Document("user", call.client().user).append("db", "admin"))
                : List.of();
        return new Document(
                "authInfo", new Document("authenticatedUsers", users).append("authenticatedUserRoles", List.of()));
    }

    static Document getParameter(Call call) {
        String release = call.services().settings().mongodbVersion().replaceFirst("\\.\\d+$", "");
        Document parameters = new Document("featureCompatibilityVersion", new Document("version", release))
                .append("enableTestCommands", call.services().settings().testCommands())
                .append("authenticationMechanisms", List.of(Login.MECHANISM));
        if (!"*".equals(call.fields().get("getParameter"))) {
            parameters.keySet().retainAll(call.request().body().keySet());
        }
        if (parameters.isEmpty()) {
            throw Code.InvalidOptions.error("no option found to get");
        }
        return parameters;
    }

    /** The settings for which MongoDB has an option. */
    static Document commandLine(Call call) {
        Document parsed = new Document(
                "replication",
                new Document("replSet", call.services().settings().replicaSet()));
        parsed.putIfNotNull(
                "security",
                call.services().settings().authentication() ? new Document("authorization", "enabled") : null);
        parsed.putIfNotNull(
                "setParameter",
                call.services().settings().testCommands() ? new Document("enableTestCommands", "1") : null);
        return new Document("argv", List.of("fauxdb")).append("parsed", parsed);
    }

    /** Instances do not talk to each other, so the other members have the state UNKNOWN. */
    static Document replicaSetStatus(Call call) {
        Settings settings = call.services().settings();
        Status status = call.services().monitor().status();
        int state = status.role() == Status.Role.PRIMARY ? 1 : status.role() == Status.Role.SECONDARY ? 2 : 3;
        List<Document> members = new ArrayList<>();
        for (String name : settings.members().isEmpty() ? List.of(call.client().localAddress) : settings.members()) {
            Document member = new Document("_id", members.size()).append("name", name);
            members.add(
                    settings.members().isEmpty() || name.equals(settings.member())
                            ? member.append("state", state)
                                    .append(
                                            "stateStr",
                                            List.of("PRIMARY", "SECONDARY", "RECOVERING")
                                                    .get(state - 1))
                                    .append("optimeDate", status.lastWrite())
                                    .append("infoMessage", status.problem())
                                    .append("self", true)
                            : member.append("state", 6).append("stateStr", "UNKNOWN"));
        }
        return new Document("set", settings.replicaSet())
                .append("date", Instant.now())
                .append("myState", state)
                .append("members", members);
    }

    static Document listCommands(Call call) {
        Document commands = new Document();
        Commands.names().stream().sorted().forEach(name -> commands.put(name, new Document()));
        return new Document("commands", commands);
    }

    static Document hostInfo(Call call) {
        return new Document(
                        "system",
                        new Document("currentTime", Instant.now())
                                .append("hostname", call.client().localAddress)
                                .append("numCores", Runtime.getRuntime().availableProcessors()))
                .append("os", new Document("type", System.getProperty("os.name")));
    }
}
