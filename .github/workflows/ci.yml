# Starts the checks that docs/develop.md describes. The scripts install what they need, apart from the toolchains below.
name: CI

on:
  pull_request:
  push:
    branches: [main]
    tags: ["v*"]
  schedule:
    - cron: "17 1 * * *"

permissions:
  contents: read

jobs:
  check:
    if: github.event_name != 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests install Debian's packages, and need root for network namespaces, FUSE and cgroups.
    container: &debian
      image: golang:1.27-bookworm
      options: --privileged --init
    env:
      COMMAND: .ci/run
    steps: &steps
      - &checkout
        uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build the previous release
      - &trust
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - &micromamba
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Debian's Java, Maven and Python are too old, and so is conda-forge's Maven.
      - &toolchains
        run: |
          micromamba create -qy -p /opt/toolchains -c conda-forge openjdk=25 python=3.15
          curl -fsSL -o /tmp/maven.tar.gz https://repo.maven.apache.org/maven2/org/apache/maven/apache-maven/3.10.3/apache-maven-3.10.3-bin.tar.gz
          echo "b1700e1b386c37af31b844749c33b478b7074646af6bd7f399eede47538176a1  /tmp/maven.tar.gz" | sha256sum -c
          tar -xzf /tmp/maven.tar.gz -C /opt
          ln -s /opt/apache-maven-3.10.3/bin/mvn /opt/toolchains/bin/mvn
          echo /opt/toolchains/bin >>"$GITHUB_PATH"
      - run: sh -c "$COMMAND"

  nightly:
    if: github.event_name == 'schedule'
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container: *debian
    strategy:
      fail-fast: false
      matrix:
        # The steps of .ci/nightly, in parts, because a hosted job ends after six hours.
        part:
          - test windows-rules race crash packages
          - faults interop
          - matrix large distant month
          - sim sim-groups model
          - plants fuzz
          - explore explore-deep explore-plants
    env:
      COMMAND: make nightly ONLY='${{ matrix.part }}'
    steps: *steps

  # Also at night, because vulnerabilities become known without a change here.
  vulncheck:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      # Go's newest patch. An image or a runner gets it later, or no longer.
      - &newest-go
        uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false
      - run: make vulncheck

  release:
    if: github.ref_type == 'tag'
    needs: [check, vulncheck]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: golang:1.27-bookworm
    steps:
      - *checkout
      - *trust
      - *newest-go
      - *micromamba
      - *toolchains # The jar needs the JDK and Maven.
      - run: make release
      - uses: actions/upload-artifact@v4
        with:
          name: chronik-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
