package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.stream.IntStream;
import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;

/** An application finds places near a point, and in an area. */
class GeospatialTest extends WithSearches {
    private static final String ORIGIN = "{type: 'Point', coordinates: [0, 0]}";

    private void addPlaces() {
        items.insertMany(documents(
                "{_id: 1, at: {lng: 3, lat: 4}}",
                "{_id: 2, at: [2, 2], kind: 'bar'}",
                "{_id: 3, at: {type: 'Point', coordinates: [1, 1]}}",
                "{_id: 4}"));
        index("key: {at: '2dsphere', kind: 1}");
    }

    private static String near(String options) {
        return "{at: {$near: {$geometry: " + ORIGIN + ", " + options + "}}}";
    }

    private List<Integer> within(String shape) {
        return ids("{at: {$geoWithin: {" + shape + "}}}");
    }

    @Test
    void when_places_near_a_point_are_requested_then_the_nearest_comes_first() {
        addPlaces();
        assertEquals(List.of(3, 2, 1), ids(near("")));
        assertEquals(List.of(2), ids(near("$minDistance: 157425, $maxDistance: 314826")));
        assertEquals(List.of(3, 2), ids("{at: {$nearSphere: [0, 0], $maxDistance: 0.05}}"));
        assertEquals(List.of(2), ids("{at: {$nearSphere: [0, 0]}, kind: /ar/}"));
        assertEquals(List.of(1, 2, 3), ids(items.find(json(near(""))).sort(json("{_id: 1}"))));
        assertEquals(
                3, command("count: 'items', query: " + near("")).getInt32("n").getValue());
        assertEquals(3, items.findOneAndDelete(json(near(""))).getInt32("_id").getValue());
    }

    @Test
    void when_a_pipeline_starts_with_geonear_then_it_has_the_distances_of_mongodb() {
        addPlaces();
        BsonDocument bar = items.aggregate(pipeline("{$geoNear: {near: " + ORIGIN + ", query: {kind: 'bar'},"
                        + " distanceField: 'km', distanceMultiplier: 0.001, includeLocs: 'found'}}, {$limit: 1}"))
                .first();
        assertEquals(314.8252636028646, bar.remove("km").asDouble().getValue(), 1e-9);
        assertEquals(json("{_id: 2, at: [2, 2], kind: 'bar', found: [2, 2]}"), bar);
    }

    @Test
    void when_places_in_a_shape_are_requested_then_an_index_does_not_change_the_result() {
        addPlaces();
        for (int round = 0; round < 2; round++) {
            assertEquals(List.of(2, 3), within("$box: [[0, 0], [2, 2]]"));
            assertEquals(List.of(3), within("$center: [[0, 0], 2.5]"));
            assertEquals(List.of(2, 3), within("$centerSphere: [[0, 0], 0.05]"));
            assertEquals(List.of(2, 3), within("$polygon: [[0, 0], [4, 0], [0, 4]]"));
            assertEquals(
                    List.of(1, 3),
                    within("$geometry: {type: 'Polygon', coordinates: [[[0, 0], [5, 0], [5, 5], [0, 5], [0, 0]],"
                            + " [[1.5, 1.5], [3, 1.5], [1.5, 3], [1.5, 1.5]]]}"));
            items.dropIndexes();
        }
    }

    @Test
    void when_a_search_crosses_the_date_line_or_a_pole_then_it_finds_the_other_side() {
        index("key: {at: '2dsphere'}");
        items.insertMany(documents("{_id: 1, at: [179, 0]}", "{_id: 2, at: [-179.9, 0]}", "{_id: 3, at: [170, 89]}"));
        assertEquals(List.of(2, 1, 3), ids("{at: {$nearSphere: [179.9, 0]}}"));
        assertEquals(List.of(3), within("$centerSphere: [[-10, 89], 0.04]"));
        assertEquals(
                List.of(1, 2),
                ids("{at: {$geoIntersects: {$geometry: {type: 'MultiPolygon',"
                        + " coordinates: [[[[170, -5], [-170, -5], [180, 5], [170, -5]]]]}}}}"));
    }

    @Test
    void when_a_document_has_several_places_then_it_is_found_once_by_the_nearest() {
        index("key: {'shops.at': '2d'}");
        items.insertMany(documents("{_id: 1, shops: {at: [2, 0]}}", "{_id: 2, shops: [{at: [9, 0]}, {at: [1, 0]}]}"));
        assertEquals(List.of(2, 1), ids("{'shops.at': {$near: [0, 0]}}"));
        assertEquals(List.of(2), ids("{'shops.at': {$near: [0, 0], $maxDistance: 1}}"));
    }

    @Test
    void when_a_collection_is_large_then_a_search_reads_only_the_surroundings() {
        items.insertMany(IntStream.range(0, 1000)
                .mapToObj(id -> json("{_id: " + id + ", at: [" + id / 100.0 + ", 0]}"))
                .toList());
        index("key: {at: '2dsphere'}");
        assertTrue(rowsFromIndex("filter: " + near("") + ", limit: 5") < 30);
        assertEquals(11, rowsFromIndex("filter: {at: {$geoWithin: {$box: [[1, -1], [1.1, 1]]}}}"));
        assertEquals(IntStream.range(0, 1000).boxed().toList(), ids(near("")));
    }

    @Test
    void when_a_place_or_a_search_is_invalid_then_it_fails() {
        database.createCollection("items");
        assertEquals(291, code(() -> ids(near(""))));
        addPlaces();
        assertEquals(16755, code(() -> items.insertOne(json("{at: [200, 0]}"))));
        assertEquals(16755, code(() -> items.insertOne(json("{at: 'home'}"))));
        assertEquals(
                115, code(() -> items.insertOne(json("{at: {type: 'LineString', coordinates: [[0, 0], [1, 1]]}}"))));
        assertEquals(2, code(() -> ids(near("$maxDistance: -1"))));
        assertEquals(2, code(() -> ids("{$or: [" + near("") + ", {_id: 1}]}")));
        assertEquals(5626500, code(() -> items.countDocuments(json(near("")))));
    }

    @Test
    void when_points_are_on_the_border_of_a_polygon_then_they_are_within_it() {
        items.insertMany(IntStream.range(0, 100)
                .mapToObj(id -> json("{_id: %d, at: [%s, 10]}".formatted(id, id / 10.0)))
                .toList());

        assertEquals(
                100, within("$polygon: [[0, 0], [10, 0], [10, 10], [0, 10]]").size());
    }
}
