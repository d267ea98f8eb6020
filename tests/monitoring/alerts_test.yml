# Tests of docs/monitoring/alerts.yml; AlertsTest runs them with promtool. In each of them, a healthy cluster of three
# servers has a problem after 20 minutes, and only the named alerts fire. Series have a value per minute, and time
# begins in 1970.
rule_files: [../../docs/monitoring/alerts.yml]
evaluation_interval: 15s
tests:
  # no problem
  - interval: 1m
    input_series:
      - &up1 {series: 'up{job="pgraft", instance="db1"}', values: '1x90'}
      - &up2 {series: 'up{job="pgraft", instance="db2"}', values: '1x90'}
      - &up3 {series: 'up{job="pgraft", instance="db3"}', values: '1x90'}
      - &leader {series: 'pgraft_is_leader{job="pgraft", instance="db1"}', values: '1x90'}
      - &follower2 {series: 'pgraft_is_leader{job="pgraft", instance="db2"}', values: '0x90'}
      - &follower3 {series: 'pgraft_is_leader{job="pgraft", instance="db3"}', values: '0x90'}
      - &primary {series: 'pgraft_is_primary{job="pgraft", instance="db1"}', values: '1x90'}
      - &standby2 {series: 'pgraft_is_primary{job="pgraft", instance="db2"}', values: '0x90'}
      - &standby3 {series: 'pgraft_is_primary{job="pgraft", instance="db3"}', values: '0x90'}
      - &peer2 {series: 'pgraft_peer_reachable{job="pgraft", instance="db1", member="db2"}', values: '1x90'}
      - &peer3 {series: 'pgraft_peer_reachable{job="pgraft", instance="db1", member="db3"}', values: '1x90'}
    promql_expr_test:
      - {eval_time: 90m, expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})'}

  - interval: 1m
    input_series:
      [*up1, *up2, *leader, *follower2, *primary, *standby2, *peer2,
       {series: 'up{job="pgraft", instance="db3"}', values: '1x20 0x70'},
       {series: 'pgraft_peer_reachable{job="pgraft", instance="db1", member="db3"}', values: '1x20 0x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftNodeDown"}', value: 1}
          - {labels: '{alertname="PgraftMemberUnreachable"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_is_leader{job="pgraft", instance="db1"}', values: '1x20 0x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftNoLeader"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_is_primary{job="pgraft", instance="db1"}', values: '1x20 0x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftNoPrimary"}', value: 1}

  # the clock of the last leader is behind
  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_primary_elected_timestamp_seconds{job="pgraft", instance="db1", reason="lost"}',
        values: '500x20 300x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 25m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftPrimaryFailed"}', value: 1}
      - {eval_time: 40m, expr: *firing}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_commit_copies{job="pgraft", instance="db1"}', values: '2x20 1x70'},
       {series: 'pgraft_commit_copies{job="pgraft", instance="db2"}', values: 'NaN+0x90'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftOneCopy"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_server_state{job="pgraft", instance="db2", state="streaming"}', values: '1x20 0x70'},
       {series: 'pgraft_server_state{job="pgraft", instance="db2", state="streaming"}', values: '1x20 0x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftServerNotReady"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_fenced_commits_total{job="pgraft", instance="db1"}', values: '0x20 2x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 25m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftCommitsFenced"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_archiving_failed{job="pgraft", instance="db1"}', values: '0x20 1x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftArchivingFailed"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_standby_lag_bytes{job="pgraft", instance="db2"}', values: '0x20 2000000000x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftStandbyLags"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2,
       {series: 'pgraft_peer_reachable{job="pgraft", instance="db1", member="db3"}', values: '1x20 0x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftMemberUnreachable"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'up{job="pgraft", instance="db3"}', values: '1x20 _x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftMemberNotScraped"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_peer_lag_entries{job="pgraft", instance="db1", member="db3"}', values: '0x20 20000x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftMemberLags"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_leader_elections_won_total{job="pgraft", instance="db1"}', values: '1x20 2+1x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftManyElections"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_requests_total{job="pgraft", instance="db1", result="unknown"}', values: '0x20 60+60x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftOutcomesUnknown"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_store_used_bytes{job="pgraft", instance="db1"}', values: '70x20 90x70'},
       {series: 'pgraft_store_quota_bytes{job="pgraft", instance="db1"}', values: '100x90'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftStoreNearlyFull"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_log_fsync_seconds_bucket{job="pgraft", instance="db1", le="0.25"}', values: '0+100x20 2000x70'},
       {series: 'pgraft_log_fsync_seconds_bucket{job="pgraft", instance="db1", le="0.5"}', values: '0+100x90'},
       {series: 'pgraft_log_fsync_seconds_bucket{job="pgraft", instance="db1", le="+Inf"}', values: '0+100x90'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftFsyncSlow"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_worker_pause_seconds_bucket{job="pgraft", instance="db1", le="0.25"}', values: '0+5x90'},
       {series: 'pgraft_worker_pause_seconds_count{job="pgraft", instance="db1"}', values: '0+5x20 106+6x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftWorkerPauses"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_certificate_expiry_timestamp_seconds{job="pgraft", instance="db1"}', values: '2593800x90'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftCertificateExpires"}', value: 1}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_settings_refused{job="pgraft", instance="db1"}', values: '0x20 1x70'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftSettingsRefused"}', value: 1}

  # one pooler pauses for a switchover, one remains paused, and one does not respond
  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_pooler_up{job="pgraft", instance="db1", pooler="app1"}', values: '1x90'},
       {series: 'pgraft_pooler_paused{job="pgraft", instance="db1", pooler="app1"}', values: '0x19 1 0x69'},
       {series: 'pgraft_pooler_up{job="pgraft", instance="db1", pooler="app2"}', values: '1x90'},
       {series: 'pgraft_pooler_paused{job="pgraft", instance="db1", pooler="app2"}', values: '0x20 1x70'},
       {series: 'pgraft_pooler_up{job="pgraft", instance="db1", pooler="app3"}', values: '1x20 0x70'},
       {series: 'pgraft_pooler_paused{job="pgraft", instance="db1", pooler="app3"}',
        values: '0x20 NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN NaN'}]
    promql_expr_test:
      - {eval_time: 20m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftPoolerNotReady"}', value: 2}

  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_findings{job="pgraft", code="clock", severity="problem", instance="db1"}', values: '0x20 2x70'},
       {series: 'pgraft_findings{job="pgraft", code="sites", severity="note", instance="db1"}', values: '1x90'},
       {series: 'pgraft_findings{job="pgraft", code="clock", severity="problem", instance="db2"}', values: '0x30 NaN NaN 1x58'}]
    promql_expr_test:
      - {eval_time: 30m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftProblemsFound"}', value: 1}

  # db1 has one gap, and db3 is a witness
  - interval: 1m
    input_series:
      [*up1, *up2, *up3, *leader, *follower2, *follower3, *primary, *standby2, *standby3, *peer2, *peer3,
       {series: 'pgraft_findings{job="pgraft", instance="db1"}', values: '0x30 NaN NaN 0x58'},
       {series: 'pgraft_findings{job="pgraft", instance="db2"}', values: '0x20 NaN+0x70'},
       {series: 'pgraft_findings{job="pgraft", instance="db3"}', values: 'NaN+0x90'},
       {series: 'pgraft_server_state{job="pgraft", instance="db2", state="voting"}', values: '0x90'},
       {series: 'pgraft_server_state{job="pgraft", instance="db2", state="streaming"}', values: '1x90'},
       {series: 'pgraft_server_state{job="pgraft", instance="db3", state="voting"}', values: '1x90'}]
    promql_expr_test:
      - {eval_time: 32m, expr: *firing}
      - eval_time: 40m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="PgraftFindingsUnknown"}', value: 1}
