package org.pgraft.fauxdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.bson.BsonDocument;
import org.junit.jupiter.api.Test;
import org.pgraft.fauxdb.harness.WithServer;

/** Examples of expressions. ComparisonTest compares many more cases with MongoDB. */
class ExpressionsTest extends WithServer {
    private BsonDocument evaluate(String expression) {
        String input = "{$documents: [{$literal: {at: {$date: '2024-03-30T12:00:00Z'}, 'a.b': 1}}]}";
        return items.aggregate(pipeline(input + ", {$project: {r: " + expression + "}}"))
                .first();
    }

    private void assertValue(String expected, String expression) {
        assertEquals(json("{r: " + expected + "}"), evaluate(expression), expression);
    }

    private void assertDate(String expected, String expression) {
        assertValue("{$date: '" + expected + ":00:00Z'}", expression);
    }

    @Test
    void when_dates_are_calculated_then_they_follow_the_calendar_of_the_zone() {
        assertDate("2024-03-31T11", "{$dateAdd: {startDate: '$at', unit: 'day', amount: 1, timezone: 'Europe/Rome'}}");
        assertDate("2024-02-29T12", "{$dateSubtract: {startDate: '$at', unit: 'month', amount: 1}}");
        assertDate("2024-03-25T00", "{$dateTrunc: {date: '$at', unit: 'week', startOfWeek: 'mon'}}");
        assertValue("NumberLong(1)", "{$dateDiff: {startDate: {$toDate: '2023-12-31'}, endDate: '$at', unit: 'year'}}");
        assertValue("null", "{$dateTrunc: {date: '$at', unit: 'day', timezone: '$missing'}}");
        assertEquals(15, code(() -> evaluate("{$dateAdd: {startDate: '$at', unit: 'year', amount: 500000000}}")));
    }

    @Test
    void when_dates_are_built_from_parts_or_text_then_parts_carry_over_and_wrong_text_fails() {
        assertDate("2025-02-01T00", "{$dateFromParts: {year: 2024, month: 14}}");
        assertValue(
                "{year: 2024, month: 3, day: 30, hour: 17, minute: 30, second: 0, millisecond: 0}",
                "{$dateToParts: {date: '$at', timezone: '+05:30'}}");
        assertDate("2024-03-01T23", "{$dateFromString: {dateString: '2.3.2024', format: '%d.%m.%Y', timezone: '+01'}}");
        assertValue("'bad'", "{$dateFromString: {dateString: '30.2.2024', format: '%d.%m.%Y', onError: 'bad'}}");
        assertEquals(241, code(() -> evaluate("{$dateFromString: {dateString: '2024', format: '%Y'}}")));
    }

    @Test
    void when_a_name_has_a_dot_then_the_field_can_be_read_set_and_removed() {
        assertValue("1", "{$getField: 'a.b'}");
        assertValue("{'a.b': 2}", "{$setField: {field: 'a.b', input: {}, value: 2}}");
        assertValue("{'a.b': 1}", "{$unsetField: {field: 'at', input: '$$ROOT'}}");
    }

    @Test
    void when_a_regular_expression_finds_text_then_positions_count_code_points() {
        assertValue(
                "{match: 'b', idx: 1, captures: [null, 'b']}",
                "{$regexFind: {input: '\\ud83d\\ude00b', regex: '(x)?(b)'}}");
        assertValue("2", "{$size: {$regexFindAll: {input: '\\ud83d\\ude00b', regex: ''}}}");
        String tooMany = "{$regexFindAll: {input: '" + "x".repeat(200_000) + "', regex: ''}}";
        assertEquals(51151, code(() -> evaluate(tooMany)));
    }

    @Test
    void when_a_pattern_is_valid_in_mongodb_then_it_works() {
        assertValue("false", "{$regexMatch: {input: '" + "x".repeat(20_000) + "', regex: '.*tea.*', options: 'i'}}");
        assertValue("true", "{$regexMatch: {input: 'Dear {{name}}', regex: '{{name}}'}}");
        assertValue("true", "{$regexMatch: {input: '(a(B))', regex: '^([(]([[:alpha:]]|(?1))*[)])$'}}");
    }

    @Test
    void when_doubles_are_summed_then_their_rounding_errors_do_not_add_up() {
        assertValue("1.0", "{$sum: [0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1, 0.1]}");
        assertValue("0.5", "{$avg: [1e100, 1, -1e100, 1]}");
    }

    @Test
    void when_numbers_have_different_types_then_only_their_values_count() {
        assertValue("1", "{$indexOfArray: [[1, 2], NumberLong(2)]}");
        assertValue("[2]", "{$slice: [[1, 2], NumberDecimal('1.0'), 2147483647]}");
        assertValue("false", "{$setIsSubset: [[NumberDecimal('1.0000000000000000000001')], [1]]}");
        assertValue("NumberDecimal('-0')", "{$multiply: [0, NumberDecimal('-3')]}");
        assertValue("{$date: '2024-03-30T12:00:00.002Z'}", "{$add: [0.5, '$at', 0.5]}");
        assertEquals(2, code(() -> evaluate("{$indexOfBytes: ['abc', 'c', 1.5]}")));
        assertEquals(
                2,
                code(() ->
                        items.find(json("{a: {$size: NumberDecimal('NaN')}}")).first()));
    }

    @Test
    void when_an_array_is_sorted_then_its_values_or_their_fields_give_the_order() {
        assertValue("['a', 2, null]", "{$sortArray: {input: [2, null, 'a'], sortBy: -1}}");
        assertValue("[{n: 1}, {n: 2}]", "{$sortArray: {input: [{n: 2}, {n: 1}], sortBy: {n: 1}}}");
    }
}
