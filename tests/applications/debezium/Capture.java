import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.IOException;
import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Properties;

/** Runs the connector in connector.properties, and prints the number of each row that it receives. */
public final class Capture {
    public static void main(String[] arguments) throws IOException {
        // What Kafka Connect would provide.
        Properties properties = new Properties();
        properties.setProperty("name", "orders");
        properties.setProperty("offset.storage.file.filename", "offsets");
        properties.setProperty("offset.flush.interval.ms", "1000");
        properties.setProperty("converter.schemas.enable", "false");
        try (Reader file = Files.newBufferedReader(Path.of("connector.properties"))) {
            properties.load(file);
        }
        DebeziumEngine.create(Json.class)
                .using(properties)
                .notifying(change -> System.out.println(change.key().replaceAll("\\D", "")))
                .build()
                .run();
    }
}
