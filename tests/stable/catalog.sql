-- The lines of 1.0.txt for functions, views and settings. Each column has its own line, because a release can add one.
WITH members AS (
    SELECT classid, objid FROM pg_depend
     WHERE deptype = 'e' AND refclassid = 'pg_extension'::regclass
       AND refobjid = (SELECT oid FROM pg_extension WHERE extname = 'pgraft')
), functions AS (
    SELECT p.*, CASE WHEN internal THEN 'internal ' ELSE 'function ' END || proname AS title
      FROM pg_proc p JOIN members ON classid = 'pg_proc'::regclass AND objid = p.oid,
           starts_with(obj_description(p.oid, 'pg_proc'), 'internal: ') internal
     -- Members, libraries and commands of other versions call these internal functions.
     WHERE internal IS NOT TRUE OR proname IN (
           'pgraft_check_databases', 'pgraft_check_port', 'pgraft_config', 'pgraft_config_history', 'pgraft_cutover',
           'pgraft_cutover_findings', 'pgraft_cutover_order', 'pgraft_doctor_checks', 'pgraft_failover_history',
           'pgraft_failover_status', 'pgraft_member_health', 'pgraft_poolers', 'pgraft_send_credentials')
), arguments AS (
    SELECT f.oid, place, name, coalesce(mode, 'i') IN ('i', 'b', 'v') AS is_input, mode IN ('o', 'b', 't') AS is_output,
           concat_ws(' ', CASE mode WHEN 'v' THEN 'VARIADIC' END, nullif(name, ''), format_type(type, NULL),
                     'DEFAULT ' || pg_get_function_arg_default(f.oid, place::integer)) AS declaration
      FROM functions f,
           unnest(coalesce(proallargtypes, proargtypes::oid[]), proargmodes, proargnames)
               WITH ORDINALITY a(type, mode, name, place)
)
SELECT format('%s(%s) returns %s%s', title,
              (SELECT string_agg(declaration, ', ' ORDER BY place) FROM arguments a WHERE a.oid = f.oid AND is_input),
              CASE WHEN proretset THEN 'setof ' END, format_type(prorettype, NULL))
  FROM functions f
UNION
SELECT format('%s(%s) column %s', title, oidvectortypes(proargtypes), declaration)
  FROM functions JOIN arguments USING (oid)
 WHERE is_output
   AND NOT (proname = 'pgraft_node_status'
            AND name ~ '^(jvm_.*|metrics_.*|store_generation|key_bytes|heartbeat_age_ms)$')
UNION
SELECT format('view %s column %s %s', c.oid::regclass, attname, format_type(atttypid, NULL))
  FROM pg_class c JOIN members ON classid = 'pg_class'::regclass AND objid = c.oid
  JOIN pg_attribute ON attrelid = c.oid AND attnum > 0
UNION
SELECT concat_ws(' ', 'setting', name, vartype, unit, context) FROM pg_settings WHERE starts_with(name, 'pgraft.')
UNION
SELECT format('setting %s value %s', name, unnest(enumvals)) FROM pg_settings WHERE starts_with(name, 'pgraft.')
