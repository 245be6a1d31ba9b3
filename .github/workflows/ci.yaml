# All checks but govulncheck and the other platforms' runs are in .ci/run, so that they also run on a
# developer's machine.
# Each change gets the gate. The nightly run, and one that is started by hand, get the full form.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }} # a push must not displace the nightly run
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # .ci/compat builds the releases from git
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true # go.mod needs a recent patch release
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v6 # for CosmJS, Quint and the dashboard's types
        with:
          node-version: "26"
      - uses: mamba-org/setup-micromamba@v2 # for Kubernetes, etcd and docker-compose
        with:
          init-shell: none
      - name: Prepare the runner, since .ci/run fails if it has to skip a check
        run: |
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
          sudo apt-get update
          sudo apt-get install -y nftables prometheus
      - name: The gate
        if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: bash .ci/run
      - name: The full form
        if: github.event_name != 'push' && github.event_name != 'pull_request'
        run: bash .ci/run full
      - run: docker build --build-arg MAIN=./cmd/synod .

  # The README's two commands, as a newcomer runs them. This job has not run yet.
  readme:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: go run ./cmd/synod up --until-block 2
      - run: go test ./...

  # This job is not in .ci/run, because its result changes with Go's vulnerability database, which it
  # downloads. It covers the main module. It has not run yet, on GitHub or elsewhere.
  vulnerabilities:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true # an older patch release would report the faults of its standard library
      - run: go run golang.org/x/vuln/cmd/govulncheck@v1.11.0 ./...
