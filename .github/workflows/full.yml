# Runs every test each night, in shards. actionlint accepts this file, but it has not run on GitHub yet.
name: Full run

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    name: shard ${{ matrix.shard }}
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    # The container and the first steps are those of ci.yml.
    container:
      image: node:26-bookworm
      options: --privileged --init --shm-size 4g
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: .ci/run --full --shard ${{ matrix.shard }}/${{ strategy.job-total }}

  # Tells the gate which changes still need a look. A cache is found only by jobs with the same compression programs.
  remember:
    needs: test
    runs-on: ubuntu-24.04
    container: node:26-bookworm
    steps:
      - run: mkdir .ci && echo "$GITHUB_SHA is the commit of the last full run." >.ci/last-full-run
      - uses: actions/cache/save@v4
        with:
          path: .ci/last-full-run
          key: last-full-run-${{ github.sha }}
