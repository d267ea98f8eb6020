# "make site" builds the website. Debian: mkdocs-material.
site_name: pgraft
site_description: Failover inside PostgreSQL
use_directory_urls: false
theme:
  name: material
  # no fonts from other servers
  font: false
  icon:
    logo: material/elephant
  features:
    - content.code.copy
    - navigation.sections
    - navigation.tabs
    - navigation.top
    - search.highlight
    - search.suggest
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: blue
      toggle:
        icon: material/weather-night
        name: Dark mode
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: blue
      toggle:
        icon: material/weather-sunny
        name: Light mode
extra_css:
  - stylesheets/extra.css
extra_javascript:
  - javascripts/extra.js
markdown_extensions:
  - pymdownx.highlight
  - pymdownx.superfences
  - tables
  - toc:
      permalink: true
hooks:
  - packaging/site/check_links.py
nav:
  - Overview: index.md
  - Get started:
      - Get started: get-started.md
      - Tutorial: tutorial.md
  - How-to guides:
      - Failover:
          - Install: how-to/install.md
          - Set up failover: how-to/set-up-failover.md
          - Configure and restart: how-to/configure.md
          - Switchover and maintenance: how-to/switch-over.md
          - Add, replace and remove servers: how-to/add-replace-remove.md
          - Repair a server: how-to/repair-a-server.md
          - Sites and recovery: how-to/sites-and-recovery.md
      - Move to pgraft:
          - From streaming replication or repmgr: how-to/move-from-streaming-replication.md
          - From Patroni: how-to/move-from-patroni.md
      - Set up:
          - TLS: how-to/tls.md
          - Containers: how-to/containers.md
          - Kubernetes: how-to/kubernetes.md
          - systemd: how-to/systemd.md
      - Applications:
          - Connect applications: how-to/connect-applications.md
          - Pooler: how-to/pooler.md
          - HAProxy: how-to/load-balancers.md
          - Virtual IP address: how-to/virtual-ip.md
          - Run a job on one server: how-to/run-a-job-on-one-server.md
          - Logical replication: how-to/logical-replication.md
      - Operate:
          - Monitoring: how-to/monitoring.md
          - Back up the database: how-to/back-up-the-database.md
          - pgBackRest: how-to/pgbackrest.md
          - Start a copy outside the cluster: how-to/use-a-copy.md
          - Run a delayed standby: how-to/delayed-standby.md
          - Upgrade: how-to/upgrade.md
          - Major upgrade: how-to/major-upgrade.md
          - Uninstall: how-to/uninstall.md
          - Troubleshooting: how-to/troubleshooting.md
  - Reference:
      - SQL: reference/sql.md
      - Settings: reference/settings.md
      - Metrics: reference/metrics.md
      - Events: reference/events.md
      - Findings: reference/findings.md
      - Command line: reference/command-line.md
      - Error codes: reference/errors.md
      - What version 1.x keeps: reference/stability.md
  - Explanation:
      - How failover works: explanation/failover.md
      - Concepts: explanation/concepts.md
      - Guarantees and limits: explanation/guarantees-and-limits.md
      - Security: explanation/security.md
      - What pgraft changes in PostgreSQL: explanation/changes-to-postgresql.md
      - Architecture:
          - Overview: architecture.md
          - Shared code: architecture/shared.md
          - Node: architecture/node.md
          - Store: architecture/store.md
          - Consensus: architecture/consensus.md
          - Database: architecture/database.md
          - Worker: architecture/worker.md
          - Pooler: architecture/pooler.md
          - Tool: architecture/tool.md
      - Fault testing: explanation/fault-testing.md
      - Performance: explanation/performance.md
  - Key-value store:
      - Overview: key-value-store.md
      - Create a cluster without failover: how-to/create-a-cluster.md
      - Back up and restore keys: how-to/back-up-and-restore.md
  - Contributing:
      - Contributing: contributing.md
      - Testing: testing.md
      - Tests of version 1.0: release-tests.md
      - Defects in Ratis: ratis.md
