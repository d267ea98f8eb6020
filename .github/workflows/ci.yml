name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
          # The number of commits selects the share of the scenarios.
          fetch-depth: 0
      - name: Run everything that a change must pass
        run: sudo .ci/run --since "$BASE"
        env:
          BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - name: Make the logs readable
        if: failure()
        run: sudo chmod -R a+rX target
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: logs
          path: |
            target/*/cluster-logs*
            target/*/surefire-reports
            target/*/regress/regression.diffs
