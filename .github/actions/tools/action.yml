name: Tools
description: Puts the releases of Python, Node.js, Go, Java, Maven and GCC that Trial needs on PATH. scripts/setup installs Rust and the rest.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v7
      with:
        python-version-file: .python-version
    - uses: actions/setup-node@v7
      with:
        node-version: 26
    - uses: actions/setup-go@v7
      with:
        go-version: "1.27"
        cache: false
    - uses: actions/setup-java@v6
      with:
        distribution: temurin
        java-version: 25
    - name: Fetch Maven with the runner's own
      shell: bash
      working-directory: ${{ runner.temp }}
      run: |
        mvn -q -B dependency:copy -Dartifact=org.apache.maven:apache-maven:3.10.3:tar.gz:bin -DoutputDirectory=.
        tar -xzf apache-maven-*.tar.gz
        echo "$PWD"/apache-maven-*/bin >>"$GITHUB_PATH"
    - uses: mamba-org/setup-micromamba@v3
    - name: Install GCC
      if: runner.os == 'Linux'
      shell: bash
      working-directory: ${{ runner.temp }}
      run: |
        micromamba create -q -y -p "$PWD/gcc" -c conda-forge gcc=16
        mkdir compilers
        # Programs must be built for the runner's C library, and not for conda-forge's.
        printf '#!/bin/sh\nexec "%s" --sysroot=/ "$@"\n' "$PWD/gcc/bin/gcc" | tee compilers/cc >compilers/gcc
        chmod +x compilers/*
        echo "$PWD/compilers" >>"$GITHUB_PATH"
