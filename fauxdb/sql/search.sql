/*
 * The functions of text indexes and geospatial indexes. This file runs after fauxdb.sql, and follows its rules.
 * Indexes store the results of fauxdb.text_keys() and fauxdb.geo_box(), so these must never change.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;

/* ---------- text ---------- */

CREATE OR REPLACE FUNCTION fauxdb.text_fold(content text, keep_case boolean, keep_accents boolean) RETURNS text
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE AS $$
BEGIN
    IF octet_length(content) = length(content) THEN
        RETURN CASE WHEN keep_case THEN content ELSE lower(content COLLATE pg_catalog."C") END;
    ELSIF NOT keep_case THEN
        -- The locale of the database may know only ASCII letters.
        content := lower(content COLLATE pg_catalog."und-x-icu");
    END IF;
    RETURN CASE WHEN keep_accents THEN content
                ELSE regexp_replace(normalize(content, NFD), E'[\u0300-\u036f]', '', 'g') END;
END
$$;
COMMENT ON FUNCTION fauxdb.text_fold(text, boolean, boolean) IS 'a text in lower case and without accents';

-- The parser of to_tsvector() would keep addresses and paths in one piece, and it refuses long texts.
CREATE OR REPLACE FUNCTION fauxdb.text_terms(content text, language text, keep_case boolean, keep_accents boolean)
RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    -- TextSearch.java has the same languages.
    codes CONSTANT pg_catalog.text[] := '{da,nl,en,fi,fr,de,hu,it,nb,pt,ro,ru,es,sv,tr}';
    names CONSTANT pg_catalog.text[] := '{danish,dutch,english,finnish,french,german,hungarian,italian,norwegian,'
                                        'portuguese,romanian,russian,spanish,swedish,turkish}';
    separators CONSTANT pg_catalog.text := E'[\\u0001-/:-@\\[-^`{-\u00a9\u00ab-\u00b1\u00bb\u00bf\u060c\u2000-\u206f'
                                           '\u3000-\u3003\u3008-\u3011\uff01\uff0c\uff1a\uff1b\uff1f]+';
    chosen pg_catalog.text := lower(language COLLATE pg_catalog."C");
    stemmer pg_catalog.regdictionary;
    word pg_catalog.text;
    stem pg_catalog.text;
    terms pg_catalog.text[] := '{}';
BEGIN
    chosen := coalesce(names[array_position(codes, chosen)], chosen);
    IF chosen <> 'none' AND chosen <> ALL (names) THEN
        RAISE 'language override unsupported: %', left(language, 100) USING ERRCODE = '22FX1';
    END IF;
    stemmer := ('pg_catalog.' || CASE chosen WHEN 'none' THEN 'simple' ELSE chosen || '_stem' END)::regdictionary;
    FOREACH word IN ARRAY regexp_split_to_array(content, separators) LOOP
        -- An entry of a GIN index has at most 2,700 bytes. A stop word has no stem.
        stem := (ts_lexize(stemmer, fauxdb.text_fold(left(word, 200), false, true)))[1];
        CONTINUE WHEN stem IS NULL;
        -- A stemmer discards the case and some accents, so they come from the start of the word.
        terms := array_append(terms, fauxdb.text_fold(stem, true, false) || CASE WHEN keep_case OR keep_accents
            THEN ' ' || fauxdb.text_fold(left(word, length(stem)), keep_case, keep_accents) ELSE '' END);
    END LOOP;
    RETURN terms;
END
$$;
COMMENT ON FUNCTION fauxdb.text_terms(text, text, boolean, boolean) IS 'stems of the words of a text';

CREATE OR REPLACE FUNCTION fauxdb.text_fields(value jsonb, options jsonb, path text, inherited text)
RETURNS TABLE (content text, language text, weight int)
LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE ROWS 3 SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    child pg_catalog.jsonb;
    child_path pg_catalog.text;
BEGIN
    language := coalesce(value ->> (options ->> 'override'), inherited, options ->> 'language');
    FOR child_path, child IN
        -- A name with "$" stands for a value such as a date.
        SELECT concat_ws('.', path, f.key), f.value
          FROM jsonb_each(CASE jsonb_typeof(text_fields.value) WHEN 'object' THEN text_fields.value END) f
         WHERE NOT starts_with(f.key, '$') AND NOT (options ? 'wildcard' AND f.key = options ->> 'override')
        UNION ALL
        SELECT path, jsonb_array_elements(CASE jsonb_typeof(value) WHEN 'array' THEN value END)
    LOOP
        weight := coalesce(options -> 'weights' -> child_path, options -> 'wildcard')::int;
        IF jsonb_typeof(child) = 'string' AND weight IS NOT NULL THEN
            content := child #>> '{}';
            RETURN NEXT;
        ELSIF jsonb_typeof(child) IN ('object', 'array')
              AND (weight IS NOT NULL OR options -> 'parents' ? child_path) THEN
            RETURN QUERY SELECT * FROM fauxdb.text_fields(child, options, child_path, text_fields.language);
        END IF;
    END LOOP;
END
$$;
COMMENT ON FUNCTION fauxdb.text_fields(jsonb, jsonb, text, text) IS
    'strings of a document that a text index covers; TextIndex.java builds the options';

CREATE OR REPLACE FUNCTION fauxdb.text_keys(doc jsonb, options jsonb) RETURNS text[]
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE COST 5000 SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN ARRAY(SELECT unnest(fauxdb.text_terms(f.content, f.language, false, false))
                   FROM fauxdb.text_fields(doc, options, NULL, NULL) f);
END
$$;
COMMENT ON FUNCTION fauxdb.text_keys(jsonb, jsonb) IS 'entries of a document in a text index';

CREATE OR REPLACE FUNCTION fauxdb.text_score(doc jsonb, options jsonb, terms text[], excluded_terms text[],
    phrases text[], excluded_phrases text[], keep_case boolean, keep_accents boolean) RETURNS float8
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE COST 5000 SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    field pg_catalog.record;
    present pg_catalog.text[];
    folded pg_catalog.text;
    wanted pg_catalog.text;
    hits pg_catalog.float8;
    score pg_catalog.float8 := 0;
BEGIN
    FOR field IN SELECT * FROM fauxdb.text_fields(doc, options, NULL, NULL) LOOP
        present := fauxdb.text_terms(field.content, field.language, keep_case, keep_accents);
        IF present && excluded_terms THEN
            RETURN 0;
        END IF;
        folded := NULL;
        FOREACH wanted IN ARRAY phrases || excluded_phrases LOOP
            folded := coalesce(folded, fauxdb.text_fold(field.content, keep_case, keep_accents));
            CONTINUE WHEN strpos(folded, fauxdb.text_fold(wanted, keep_case, keep_accents)) = 0;
            IF wanted = ANY (excluded_phrases) THEN
                RETURN 0;
            END IF;
            phrases := array_remove(phrases, wanted);
        END LOOP;
        FOREACH wanted IN ARRAY terms LOOP
            hits := cardinality(array_positions(present, wanted));
            CONTINUE WHEN hits = 0;
            -- Each repetition counts less, and a word counts more in a short text. ts_rank() has only four weights.
            score := score + field.weight * (1 + ln(hits)) * (1 + hits / cardinality(present)) / 2;
        END LOOP;
    END LOOP;
    RETURN CASE cardinality(phrases) WHEN 0 THEN score ELSE 0 END;
END
$$;
COMMENT ON FUNCTION fauxdb.text_score(jsonb, jsonb, text[], text[], text[], text[], boolean, boolean) IS
    'relevance of a document for a search; 0 if it does not match';

/* ---------- points ---------- */

-- Point.java reads the same forms.
CREATE OR REPLACE FUNCTION fauxdb.geo_points(locations jsonb[], spherical boolean) RETURNS point[]
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    list pg_catalog.jsonb;
    place pg_catalog.jsonb;
    x pg_catalog.jsonb;
    y pg_catalog.jsonb;
    points pg_catalog.point[];
BEGIN
    FOREACH list IN ARRAY locations LOOP
        CONTINUE WHEN list IS NULL OR list IN ('null', '[]', '{}');
        IF jsonb_typeof(list) <> 'array' OR jsonb_typeof(list -> 0) = 'number' THEN
            list := jsonb_build_array(list);
        END IF;
        FOR i IN 0 .. jsonb_array_length(list) - 1 LOOP
            place := list -> i;
            IF place ->> 'type' = 'Point' THEN
                place := place -> 'coordinates';
            ELSIF place ? 'type' AND place ?| '{coordinates,geometries}' THEN
                RAISE 'FauxDB does not support geospatial indexes on the GeoJSON type %', left(place ->> 'type', 100)
                    USING ERRCODE = 'FX004';
            END IF;
            x := coalesce(place -> 0, place -> 'x', place -> 'lng', place -> 'lon', place -> 'long',
                          place -> 'longitude');
            y := coalesce(place -> 1, place -> 'y', place -> 'lat', place -> 'latitude');
            IF (jsonb_typeof(x) = 'number' AND jsonb_typeof(y) = 'number'
                AND (NOT spherical OR x BETWEEN '-180' AND '180' AND y BETWEEN '-90' AND '90')) IS NOT TRUE THEN
                RAISE 'Can''t extract geo keys: % is not a valid point', left((list -> i)::text, 200)
                    USING ERRCODE = '22FX2', HINT = 'Write a point as [longitude, latitude] or in GeoJSON.';
            END IF;
            points := array_append(points, point(x::float8, y::float8));
        END LOOP;
    END LOOP;
    RETURN points;
END
$$;
COMMENT ON FUNCTION fauxdb.geo_points(jsonb[], boolean) IS 'points in the values of a field; null if there are none';

CREATE OR REPLACE FUNCTION fauxdb.geo_box(points point[]) RETURNS box
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    result pg_catalog.box := box(points[1]);
BEGIN
    FOR i IN 2 .. cardinality(points) LOOP
        result := bound_box(result, box(points[i]));
    END LOOP;
    RETURN result;
END
$$;
COMMENT ON FUNCTION fauxdb.geo_box(point[]) IS 'the smallest box around the points';

CREATE OR REPLACE FUNCTION fauxdb.geo_distance(points point[], center point, radius float8) RETURNS float8
LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    p pg_catalog.point;
    result pg_catalog.float8;
BEGIN
    FOREACH p IN ARRAY points LOOP
        -- The haversine formula is precise for short distances. The operator adds its squares without an underflow.
        result := least(result, CASE WHEN radius = 0 THEN p <-> center ELSE 2 * radius * asin(least(1,
            point(0, 0) <-> point(sind((p[1] - center[1]) / 2),
                                  sind((p[0] - center[0]) / 2) * sqrt(abs(cosd(p[1]) * cosd(center[1])))))) END);
    END LOOP;
    RETURN result;
END
$$;
COMMENT ON FUNCTION fauxdb.geo_distance(point[], point, float8) IS
    'distance to the nearest of the points, on a sphere with this radius; in the plane if the radius is 0';

CALL fauxdb.revoke_default_grants();
COMMIT;
