/* pgraft 1.0 */

-- complain if script is sourced in psql, rather than via CREATE EXTENSION
\echo Use "CREATE EXTENSION pgraft" to load this file. \quit

/*
 * All functions are in pg_catalog.  The owner of a database can add functions and
 * operators to the schema public, and can even replace it.  Only superusers can change
 * pg_catalog.  So this script, its functions and the tools need no other schema in the
 * search path.  PostgreSQL restores the setting after the script.
 */
SET LOCAL search_path = pg_catalog, pg_temp;

/*
 * This function fails if the library is not preloaded.  The call below reports
 * that during CREATE EXTENSION instead of at the first use.
 */
CREATE FUNCTION pgraft_get_version() RETURNS text
AS 'MODULE_PATHNAME', 'pgraft_get_version'
LANGUAGE C VOLATILE STRICT PARALLEL RESTRICTED;
COMMENT ON FUNCTION pgraft_get_version() IS 'version of the loaded pgraft library';

SELECT pgraft_get_version();

/*
 * Views are in the schema pgraft, which belongs to the extension unless the
 * extension was created in it.
 */
DO $$
BEGIN
    IF '@extschema@' <> 'pgraft' THEN
        CREATE SCHEMA pgraft;
        COMMENT ON SCHEMA pgraft IS 'views of the pgraft extension';
    END IF;
END
$$;

/*
 * Each topic ends with its privileges.  By default, only superusers can change state and read keys.
 * Roles with pg_monitor can read the status.  Everybody can ask for the leader,
 * because connection poolers and health checks do.
 */
GRANT USAGE ON SCHEMA pgraft TO pg_monitor;
