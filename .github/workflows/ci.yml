# Runs the gate. actionlint accepts this file, but it has not run on GitHub yet.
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
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # .ci/run installs the packages of Debian 12. As root, its tests make namespaces, mounts and firewalls.
    container:
      image: node:26-bookworm
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v4
        with:
          # Tests build earlier releases.
          fetch-depth: 0
          persist-credentials: false
      # The runner's user owns the checkout, and git refuses the repositories of other users.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: ~/.cache/rollcall
          key: programs-${{ hashFiles('.ci/run', '.ci/build-*') }}
      # The commit of the last nightly run that has passed.
      - uses: actions/cache/restore@v4
        with:
          path: .ci/last-full-run
          key: last-full-run-${{ github.sha }}
          restore-keys: last-full-run-
      - run: .ci/run
