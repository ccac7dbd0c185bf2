# A nightly campaign on four machines, with one verdict. Copy this file to .github/workflows, and set SCENARIO.
# It expects Trial's repository as the submodule `trial`. To download its release instead of building it, keep the
# submodule, and set your repository's variable TRIAL_REPOSITORY to the OWNER/NAME that has Trial's releases.
name: campaign

on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  SCENARIO: mine.toml
  DURATION: 20m

jobs:
  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          submodules: true
      - run: |
          if [ ! -x trial/sim/plugins/action/install ]; then
            echo "::error::This workflow needs Trial's repository as the submodule trial. Run: git submodule add URL trial"
            exit 2
          fi
          trial/sim/plugins/action/install trial-bin "$TRIAL_REPOSITORY"
        env:
          TRIAL_REPOSITORY: ${{ vars.TRIAL_REPOSITORY }}
      - uses: actions/upload-artifact@v7
        with:
          name: trial-bin
          path: trial-bin

  shard:
    needs: install
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
        with:
          name: trial-bin
          path: trial-bin
      # Exit code 1 is a finding, which the merge reports. Any other failure is a broken job.
      - run: |
          chmod +x trial-bin/trial
          trial-bin/trial campaign "$SCENARIO" --for "$DURATION" --shard "$SHARD/$SHARDS" --no-shrink --report "shard-$SHARD" || [ $? = 1 ]
        env:
          SHARD: ${{ matrix.shard }}
          SHARDS: ${{ strategy.job-total }}
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: shard-${{ matrix.shard }}
          path: shard-${{ matrix.shard }}
          overwrite: true

  # It also runs if a shard broke. The merge then names that shard, and is red.
  verdict:
    needs: [install, shard]
    if: ${{ !cancelled() && needs.install.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
      - run: |
          chmod +x trial-bin/trial
          trial-bin/trial campaign merge shard-* --report campaign-report
      - if: ${{ !cancelled() }}
        uses: actions/upload-artifact@v7
        with:
          name: report-${{ github.run_attempt }}
          path: campaign-report
