/*
 * Converts what an earlier FauxDB has stored, and records the version. Setup runs this file last.
 *
 * The version covers the schema fauxdb, the tables and comments of collections, and the encoding of documents and keys.
 * Instances of the previous version run until this transaction commits, so the other files must not break them.
 * docs/architecture.md has the steps for a new version.
 */
BEGIN;
SET LOCAL search_path = pg_catalog;
SET LOCAL client_min_messages = warning;

-- The migration to a version N belongs here, in a block that runs if fauxdb.schema_version() exists and is below N.
-- Version 1 is the first one.

-- check_version.sql and Monitor.java read the number from the text of the function.
CREATE OR REPLACE FUNCTION fauxdb.schema_version() RETURNS int
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS 'SELECT 1';
COMMENT ON FUNCTION fauxdb.schema_version() IS 'version of everything that FauxDB stores in this database';

CALL fauxdb.revoke_default_grants();
COMMIT;
