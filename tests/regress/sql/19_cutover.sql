--
-- Major upgrades and restores: arguments and privileges. Failover is turned off.
--
\set SHOW_CONTEXT never
SELECT * FROM pgraft_cutover();
SELECT * FROM pgraft_cutover_findings();
SELECT pgraft_cutover_order('cancel');

-- arguments
SELECT pgraft_cutover_order(NULL);
SELECT pgraft_cutover_order('upgrade', VARIADIC NULL);
SELECT pgraft_cutover_order('upgrade', 'release=18', NULL);
SELECT pgraft_cutover_order('upgrade', VARIADIC array_fill('release=18'::text, ARRAY[33]));

-- the findings have names of objects in all databases
SELECT proname, has_function_privilege('public', oid, 'EXECUTE') AS public,
       has_function_privilege('pg_monitor', oid, 'EXECUTE') AS monitor
FROM pg_proc WHERE proname LIKE 'pgraft\_cutover%' ORDER BY 1;

-- an order can name programs, so a grant is not enough
CREATE ROLE regress_upgrader;
GRANT EXECUTE ON FUNCTION pgraft_cutover_order(text, text[]) TO regress_upgrader;
SET ROLE regress_upgrader;
SELECT pgraft_cutover_order('upgrade', 'release=18', 'programs=/tmp');
RESET ROLE;
DROP OWNED BY regress_upgrader;
DROP ROLE regress_upgrader;
