# Alert rules for pgraft clusters; a job is a cluster, and its name begins with pgraft.
# The thresholds suit the default settings.
groups:
  - name: pgraft
    rules:
      - alert: PgraftNodeDown
        expr: up{job=~"pgraft.*"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The metrics of {{ $labels.instance }} cannot be read'
          description: The server or its pgraft worker is down, or the metrics port cannot be reached.
      - alert: PgraftNoLeader
        expr: max by (job) (pgraft_is_leader or up{job=~"pgraft.*"} * 0) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no leader'
          description: Writes and linearizable reads fail. Start the missing members and check the network between them.
      - alert: PgraftNoPrimary
        expr: max by (job) (pgraft_is_primary or up{job=~"pgraft.*"}) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.job }} has no PostgreSQL primary'
          description: The column detail of pgraft.failover_status gives the reason.
      - alert: PgraftPrimaryFailed
        # The time comes from the clock of the leader, which can differ from that of Prometheus.
        # This therefore only looks for a change.
        expr: max by (job) (max by (job) (pgraft_primary_elected_timestamp_seconds{reason=~"lost|restarted|unusable"}) != max by (job) (pgraft_primary_elected_timestamp_seconds offset 10m) or up{job=~"pgraft.*"} * 0) > 0
        labels: {severity: warning}
        annotations:
          summary: 'The PostgreSQL primary of {{ $labels.job }} has failed'
          description: >-
            There is a new one. pgraft.failover_history shows the servers, the reason and the time without a primary.
      - alert: PgraftServerNotReady
        expr: max by (job, instance) (pgraft_server_state{state=~"running|streaming|delayed|voting"}) == 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: 'PostgreSQL on {{ $labels.instance }} is not ready'
          description: >-
            The columns detail and hint of pgraft.failover_status say why, and what to do. A large copy can take longer.
      - alert: PgraftOneCopy
        expr: max by (job) (pgraft_commit_copies) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'New commits of {{ $labels.job }} are on one server only'
          description: >-
            No standby is up to date, so no other server can take over without losing commits.
            See pgraft.failover_status.
      - alert: PgraftCommitsFenced
        expr: sum by (job) (increase(pgraft_fenced_commits_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: 'Clients of {{ $labels.job }} do not know whether their commits are complete'
          description: >-
            The primary lost its lease during these commits.
            Check the network between the members, and the load of the machines.
      - alert: PgraftArchivingFailed
        expr: max by (job, instance) (pgraft_archiving_failed) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The primary {{ $labels.instance }} cannot archive its WAL'
          description: >-
            Its disk fills up. pg_stat_archiver shows the file, and the server log the error of archive_command.
      - alert: PgraftStandbyLags
        expr: max by (job, instance) (pgraft_standby_lag_bytes or up{job=~"pgraft.*"} * 0) > 1000000000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The standby {{ $labels.instance }} is far behind the primary'
          description: Check its disk, and sessions that block replay.
      - alert: PgraftPoolerNotReady
        expr: max by (job, pooler) ((pgraft_pooler_paused == bool 1) + 1 - pgraft_pooler_up) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'The pooler {{ $labels.pooler }} of {{ $labels.job }} is paused or does not respond'
          description: Its clients may not reach the primary. pgraft doctor says what to do.
      - alert: PgraftProblemsFound
        expr: max by (job, code) (pgraft_findings{severity!="note"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.job }} has a problem with the code {{ $labels.code }}'
          description: pgraft doctor and the status pages show them, and say what to do.
      - alert: PgraftFindingsUnknown
        # NaN differs from 0. A witness runs no checks.
        expr: max by (job, instance) ((pgraft_findings{code=""} != bool 0) unless on (job, instance) (pgraft_server_state{state="voting"} == 1)) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} cannot check itself'
          description: >-
            PgraftProblemsFound can miss its problems. The checks need the extension in the database postgres, and a
            free worker of max_worker_processes. The server log gives the reason.
      - alert: PgraftMemberUnreachable
        expr: min by (job, member) (pgraft_peer_reachable) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The leader of {{ $labels.job }} cannot reach {{ $labels.member }}'
          description: Another failure can stop the cluster.
      - alert: PgraftMemberNotScraped
        expr: max by (job) (sum by (job, instance) (pgraft_peer_reachable)) + 1 - sum by (job) (up{job=~"pgraft.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'A member of {{ $labels.job }} is not monitored'
          description: Add the member to the targets of Prometheus, or check its metrics port.
      - alert: PgraftMemberLags
        expr: max by (job, member) (pgraft_peer_lag_entries) > 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Member {{ $labels.member }} of {{ $labels.job }} is {{ $value }} log entries behind'
          description: The member is slow, or it is receiving a snapshot.
      - alert: PgraftManyElections
        expr: sum by (job) (increase(pgraft_leader_elections_won_total[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'The leader of {{ $labels.job }} changes often'
          description: Check the network latency between the members, the disk, and the load of the machines.
      - alert: PgraftOutcomesUnknown
        expr: sum by (job) (rate(pgraft_requests_total{result="unknown"}[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Requests to {{ $labels.job }} end with an unknown outcome'
          description: The leader changes, or it does not respond in time.
      - alert: PgraftStoreNearlyFull
        expr: pgraft_store_used_bytes / pgraft_store_quota_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: 'The store of {{ $labels.instance }} is nearly full'
          description: Delete keys, or raise pgraft.max_store_size on all members. At 100 % writes are refused.
      - alert: PgraftFsyncSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(pgraft_log_fsync_seconds_bucket[5m]))) > 0.25
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'The disk of {{ $labels.instance }} is slow'
          description: A leader whose fsync takes longer than pgraft.fsync_timeout hands over to a faster member.
      - alert: PgraftWorkerPauses
        expr: sum by (job, instance) (increase(pgraft_worker_pause_seconds_count[10m])) - sum by (job, instance) (increase(pgraft_worker_pause_seconds_bucket{le="0.25"}[10m])) > 3
        labels: {severity: warning}
        annotations:
          summary: 'The pgraft worker of {{ $labels.instance }} is paused repeatedly'
          description: The machine is overloaded. Pauses near pgraft.election_timeout cause elections.
      - alert: PgraftCertificateExpires
        expr: pgraft_certificate_expiry_timestamp_seconds - time() < 2592000
        labels: {severity: warning}
        annotations:
          summary: 'A certificate of {{ $labels.instance }} expires within 30 days'
          description: 'Renew it and reload the server: see docs/how-to/credentials.md.'
      - alert: PgraftSettingsRefused
        expr: pgraft_settings_refused == 1
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} could not apply all settings'
          description: The old values stay in use. The message in pgraft_node_status() gives the reason.
