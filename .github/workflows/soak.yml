name: soak

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

env:
  # Nobody debugs or rebuilds a CI checkout.
  CARGO_INCREMENTAL: "0"
  CARGO_PROFILE_DEV_DEBUG: "false"

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
      - id: list
        shell: bash
        run: scripts/soak --list | grep -v '^mutants ' | jq -Rnr '"parts=\([inputs | split(" ")[0]])"' >>"$GITHUB_OUTPUT"

  soak:
    needs: list
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    steps:
      - uses: actions/checkout@v7
      # These two parts run old programs. The next step puts its Python before these.
      - if: matrix.part == 'shelf' || matrix.part == 'client-bugs'
        uses: actions/setup-python@v7
        with:
          python-version: |
            3.8
            3.11
      - uses: ./.github/actions/tools
      - run: scripts/soak "$NAME"
        env:
          NAME: ${{ matrix.part }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.part }}
          path: trial-report
          if-no-files-found: ignore
