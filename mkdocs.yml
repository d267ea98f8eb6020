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
  - Start:
      - Try it: get-started.md
      - Install: how-to/install.md
      - Build a cluster: how-to/set-up-failover.md
      - Move to pgraft: how-to/move-to-pgraft.md
      - Containers: how-to/containers.md
      - Kubernetes (preview): how-to/kubernetes.md
      - Set up by settings: how-to/without-the-tool.md
  - Applications:
      - Connect applications: how-to/connect-applications.md
      - Pooler: how-to/pooler.md
      - Load balancers: how-to/load-balancers.md
      - Logical replication: how-to/logical-replication.md
      - Keys and locks: how-to/keys-and-locks.md
  - Operate:
      - Switch over: how-to/switch-over.md
      - Configure and restart: how-to/configure.md
      - Replace, add and remove servers: how-to/add-replace-remove.md
      - Back up and restore: how-to/back-up-the-database.md
      - Monitor: how-to/monitoring.md
      - Credentials: how-to/credentials.md
      - Upgrade pgraft: how-to/upgrade.md
      - Major upgrade (preview): how-to/major-upgrade.md
      - Sites (preview): how-to/sites.md
      - Uninstall: how-to/uninstall.md
  - Fix:
      - No primary, or a broken standby: how-to/repair-a-server.md
      - Lost majority: how-to/recover.md
      - Messages and error codes: how-to/troubleshooting.md
  - Understand:
      - How failover works: explanation/failover.md
      - Guarantees and limits: explanation/guarantees-and-limits.md
      - Security: explanation/security.md
      - Changes to PostgreSQL: explanation/changes-to-postgresql.md
      - Performance: explanation/performance.md
  - Reference:
      - Command line: reference/command-line.md
      - Settings: reference/settings.md
      - SQL: reference/sql.md
      - Keys and locks: reference/keys.md
      - Metrics, events and findings: reference/metrics.md
      - Stable and preview: reference/stability.md
