package org.pgraft.harness;

import com.google.gson.Gson;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;

/** Chromium without a window, controlled through ChromeDriver (the WebDriver protocol of the W3C). */
public final class Browser implements AutoCloseable {
    private static final String ELEMENT = "element-6066-11e4-a52e-4f735466cecf";

    /** Without the last five, Chromium connects to other hosts at its start. */
    private static final List<String> ARGUMENTS = List.of(
            "--headless",
            "--disable-gpu",
            "--disable-dev-shm-usage",
            "--disable-quic",
            "--no-first-run",
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync");

    private final HttpClient client = HttpClient.newHttpClient();
    private final Process driver;
    private final String server;
    private String session = "";

    private Browser(Process driver, int port) {
        this.driver = driver;
        this.server = "http://127.0.0.1:" + port;
    }

    public static boolean installed() {
        return Command.run(List.of("sh", "-c", "command -v chromedriver && command -v chromium"))
                        .status()
                == 0;
    }

    /**
     * Starts a browser.
     *
     * @param directory an empty directory for its files
     */
    public static Browser start(Path directory) throws Exception {
        int port = Ports.take();
        Browser browser = new Browser(
                new ProcessBuilder("chromedriver", "--port=" + port)
                        .redirectErrorStream(true)
                        .redirectOutput(directory.resolve("chromedriver.log").toFile())
                        .start(),
                port);
        try {
            Await.until(
                    "ChromeDriver is ready",
                    () -> browser.send("GET", "/status", "")
                            .getAsJsonObject()
                            .get("ready")
                            .getAsBoolean());
            List<String> arguments = new ArrayList<>(ARGUMENTS);
            arguments.add("--user-data-dir=" + directory.resolve("profile"));
            if (System.getProperty("user.name").equals("root")) {
                // Chromium's protection does not work as root.
                arguments.add("--no-sandbox");
            }
            browser.session = "/session/"
                    + browser.send(
                                    "POST",
                                    "/session",
                                    Map.of(
                                            "capabilities",
                                            Map.of(
                                                    "alwaysMatch",
                                                    Map.of("goog:chromeOptions", Map.of("args", arguments)))))
                            .getAsJsonObject()
                            .get("sessionId")
                            .getAsString();
            return browser;
        } catch (Exception | Error e) {
            browser.close();
            throw e;
        }
    }

    public void open(String url) throws IOException, InterruptedException {
        post("/url", Map.of("url", url));
    }

    /** Returns the value of a JavaScript expression. */
    public JsonElement value(String expression) throws IOException, InterruptedException {
        return post("/execute/sync", Map.of("script", "return " + expression, "args", List.of()));
    }

    /** Returns the visible text of the page. */
    public String text() throws IOException, InterruptedException {
        return value("document.body.innerText").getAsString();
    }

    /** Returns the role and the name of an element, as screen readers receive them. */
    public String accessible(String selector) throws IOException, InterruptedException {
        String element = "/element/"
                + post("/element", Map.of("using", "css selector", "value", selector))
                        .getAsJsonObject()
                        .get(ELEMENT)
                        .getAsString();
        return send("GET", session + element + "/computedrole", "").getAsString() + " "
                + send("GET", session + element + "/computedlabel", "").getAsString();
    }

    /** Shows the page as a device does. */
    public void emulate(int width, int height, boolean dark) throws IOException, InterruptedException {
        command(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", width < 600));
        command(
                "Emulation.setEmulatedMedia",
                Map.of("features", List.of(Map.of("name", "prefers-color-scheme", "value", dark ? "dark" : "light"))));
    }

    private void command(String name, Map<String, Object> parameters) throws IOException, InterruptedException {
        post("/goog/cdp/execute", Map.of("cmd", name, "params", parameters));
    }

    /** Writes a picture of the visible part of the page (PNG). */
    public void picture(Path file) throws IOException, InterruptedException {
        Files.write(
                file,
                Base64.getDecoder()
                        .decode(send("GET", session + "/screenshot", "").getAsString()));
    }

    private JsonElement post(String path, Object body) throws IOException, InterruptedException {
        return send("POST", session + path, body);
    }

    /** Sends a command and returns its value. */
    private JsonElement send(String method, String path, Object body) throws IOException, InterruptedException {
        HttpResponse<String> response = client.send(
                HttpRequest.newBuilder(URI.create(server + path))
                        .method(
                                method,
                                body.equals("")
                                        ? HttpRequest.BodyPublishers.noBody()
                                        : HttpRequest.BodyPublishers.ofString(new Gson().toJson(body)))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        JsonObject answer = JsonParser.parseString(response.body()).getAsJsonObject();
        if (response.statusCode() != 200) {
            throw new IllegalStateException(path + ": " + answer);
        }
        return answer.get("value");
    }

    @Override
    public void close() {
        try {
            if (!session.isEmpty()) {
                send("DELETE", session, "");
            }
        } catch (IOException | RuntimeException e) {
            System.err.println("the browser did not end: " + e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        driver.destroy();
        try {
            driver.waitFor(10, TimeUnit.SECONDS);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }
}
