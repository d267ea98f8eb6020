-- Only for emulation. The first connection to a peer loads many classes, and its time limit is no setting.
DO $$
BEGIN
    FOR attempt IN 1..100 LOOP
        BEGIN
            PERFORM pgraft_replace_node(node_id, node_id, address, port) FROM pgraft_members();
            EXIT;
        EXCEPTION WHEN object_not_in_prerequisite_state THEN
            PERFORM pg_sleep(1);
        END;
    END LOOP;
END
$$;
