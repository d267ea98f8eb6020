/*
 * Fails if a later FauxDB has set up this database. "fauxdb setup" and "fauxdb user" run this file before any change.
 *
 * It reads the text of fauxdb.schema_version(). A call could run the code of any role, because the owner of the schema
 * is not checked yet.
 */
DO $$
DECLARE
    known CONSTANT int := 1;
    stored int := (SELECT pg_catalog.btrim(prosrc, 'SELECT ')::int FROM pg_catalog.pg_proc
                    WHERE oid = pg_catalog.to_regprocedure('fauxdb.schema_version()'));
BEGIN
    IF stored > known THEN
        RAISE 'the schema "fauxdb" has version %, but this FauxDB supports only version %', stored, known
            USING ERRCODE = 'feature_not_supported', HINT = 'Install a later FauxDB.';
    END IF;
END
$$;
