package org.pgraft.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.w3c.dom.Element;
import org.w3c.dom.NodeList;

/** The picture has a point for each duration, inside the axis. */
final class DistributionTest {
    @Test
    void when_durations_are_drawn_then_each_has_a_point_between_the_ticks(@TempDir Path directory) throws Exception {
        Distribution distribution = new Distribution(
                "times",
                "Time without commits",
                Map.of(
                        "node killed",
                        Map.of("pgraft", List.of(0.05, 2.0, 3.0)),
                        "switchover",
                        Map.of("pgraft", List.of(90.0))));
        assertTrue(distribution.draw(directory));

        Element svg = DocumentBuilderFactory.newInstance()
                .newDocumentBuilder()
                .parse(directory.resolve("times.svg").toFile())
                .getDocumentElement();
        NodeList points = svg.getElementsByTagName("circle");
        assertEquals(4, points.getLength());
        for (int i = 0; i < points.getLength(); i++) {
            double x = Double.parseDouble(((Element) points.item(i)).getAttribute("cx"));
            assertTrue(x >= 260 && x <= 670, "x = " + x);
        }
        assertEquals(distribution.text(), svg.getAttribute("aria-label"));
        assertTrue(distribution.text().contains("node killed: pgraft 2.00 s"), distribution.text());
    }
}
