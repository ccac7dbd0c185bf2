# A tag vVERSION publishes the packages and the image. Started by hand on a branch, it builds them and publishes nothing.
# See docs/dev/publishing.md.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:
    inputs:
      pgo:
        description: Use profile-guided optimization on Linux. For pushed tags, set the repository's variable PGO to true.
        type: boolean
        default: false

permissions:
  contents: read

concurrency:
  group: release-${{ github.ref }}

defaults:
  run:
    shell: bash

jobs:
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      image: ${{ steps.version.outputs.image }}
    steps:
      - uses: actions/checkout@v7
      - if: github.ref_type == 'tag'
        run: scripts/release-notes "$GITHUB_REF_NAME"
      - id: version
        run: |
          . scripts/release.sh
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}:${version:?}" >>"$GITHUB_OUTPUT"

  # Each system builds its own packages, so that it can run them.
  package:
    needs: version
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: scripts/package
        env:
          PROFILE: dist
          PGO: ${{ runner.os == 'Linux' && (inputs.pgo || (github.event_name == 'push' && vars.PGO == 'true')) }}
          # Compiled into the binary, as the default image of `--on kubernetes`.
          TRIAL_IMAGE: ${{ needs.version.outputs.image }}
      - uses: actions/upload-artifact@v7
        with:
          name: packages-${{ matrix.runner }}
          path: target/packages
          if-no-files-found: error

  # A failed system uploads nothing and leaves the run red. The release waits for all systems, but needs only Linux on x86-64.
  publish:
    needs: [version, package]
    if: ${{ !cancelled() && needs.version.result == 'success' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write
      packages: write
    env:
      IMAGE: ${{ needs.version.outputs.image }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version
      - uses: actions/download-artifact@v8
        with:
          pattern: packages-*
          path: target/systems
      - name: Merge the systems' packages, and add trial-swap's wheel for all other systems
        run: |
          scripts/merge-packages target/systems target/packages
          sim/plugins/swap/python/build none target/packages
      - name: Require the packages for Linux on x86-64
        run: ls target/packages/trial_*_amd64.deb
      - name: Write the checksums, and unpack the image's binaries
        working-directory: target/packages
        run: |
          sha256sum trial* >SHA256SUMS
          for package in *.deb; do
            dpkg-deb --extract "$package" ../unpacked
            install -D ../unpacked/usr/bin/trial "../binaries/out/$(dpkg-deb --field "$package" Architecture)/trial"
          done
          install -Dm 644 -t ../binaries/out/licenses ../unpacked/usr/share/doc/trial/{LICENSE,THIRD-PARTY}

      - uses: docker/setup-qemu-action@v4
        continue-on-error: true
        timeout-minutes: 5
      - uses: docker/setup-buildx-action@v4
      - if: github.ref_type == 'tag'
        uses: docker/login-action@v4
        with:
          registry: ghcr.io
          username: ${{ github.actor }}
          password: ${{ github.token }}
      # The image goes first, because the released binaries name it.
      - name: Build, try and push the image
        run: |
          # An emulator that hangs must not use up the job's time.
          limited() { timeout --kill-after 10s 10m "$@"; }
          build() {
            limited docker buildx build -f sim/plugins/container/Containerfile --build-context build=target/binaries -t "$IMAGE" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$@" .
          }
          try() { build --platform "$1" --load && limited docker run --rm --platform "$1" "$IMAGE" run leader-crash; }

          platforms=linux/amd64
          try linux/amd64
          if [ -d target/binaries/out/arm64 ] && try linux/arm64; then
            platforms+=,linux/arm64
          else
            echo "::warning::The image is for x86-64 only, because the package or the image for arm64 failed."
          fi
          [ "$GITHUB_REF_TYPE" != tag ] || build --platform "$platforms" --push

      - if: github.ref_type == 'tag'
        name: Publish the packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          # The release exists if the job of a failed system was run again.
          if gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" --clobber target/packages/trial*
            gh release upload "$GITHUB_REF_NAME" --clobber target/packages/SHA256SUMS
            gh release edit "$GITHUB_REF_NAME" --draft=false
            exit
          fi

          { scripts/release-notes "$GITHUB_REF_NAME"; echo; echo "The image is \`$IMAGE\`."; } >target/notes.md
          gh release create "$GITHUB_REF_NAME" --verify-tag --title "Trial ${IMAGE##*:}" --notes-file target/notes.md target/packages/*
