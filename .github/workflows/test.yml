name: test

on: [push, pull_request]

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.ref_name != github.event.repository.default_branch }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: .ci/run
      - run: scripts/check/workflows

  dependencies:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: scripts/check/dependencies

  # The code that differs on macOS, and the promise that a run is the same there.
  macos:
    runs-on: macos-15
    timeout-minutes: 90
    env:
      CARGO_INCREMENTAL: "0"
      CARGO_PROFILE_DEV_DEBUG: "false"
      TRIAL: ${{ github.workspace }}/target/release/trial
      TRIAL_BUILD: "1"
    steps:
      - uses: actions/checkout@v7
      - name: A first run, with the system's own bash
        run: /bin/bash scripts/trial run leader-crash
      - run: /bin/bash scripts/build whole
      - run: brew install bash coreutils
      - run: scripts/check/hashes --seed-2
      - run: cargo test --locked --no-fail-fast -p trial-memory-budget -p trial-process
      - run: "cargo test --locked -p trial --test cli -- memory:: data_dir::"
