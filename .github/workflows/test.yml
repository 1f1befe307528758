# Every suite that needs no root. Maintainers run the rest (CONTRIBUTING.md).
name: Test

on:
  push:
    branches: ['**']
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  # Exact, because the version is part of each built program's file name.
  GO_VERSION: 1.27.5

jobs:
  # What a contributor runs, without the real programs.
  test:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, macos-15]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - name: Install as the README says
        run: npm run install:global && ichor --version
      # With CI set, a test fails instead of skipping when a real program is missing.
      - run: env -u CI npm test

  stage:
    strategy:
      fail-fast: false
      matrix:
        stage: [static, package, faults]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - run: env -u CI npm test -- ${{ matrix.stage }}

  # Builds the Go programs once for all shards.
  programs:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/ichor/real
          key: programs-${{ env.GO_VERSION }}-${{ hashFiles('test/real/programs/**', 'test/support/real.ts') }}
      - name: Make room for Go's build cache
        run: test -d ~/.cache/ichor/real || sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - run: npm run test:setup -- --builds

  shard:
    needs: programs
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - uses: actions/setup-go@924ae3a1cded613372ab5595356fb5720e22ba16 # v6.5.0
        with:
          go-version: ${{ env.GO_VERSION }}
          cache: false
      - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: ~/.cache/ichor/real
          key: programs-${{ env.GO_VERSION }}-${{ hashFiles('test/real/programs/**', 'test/support/real.ts') }}
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
      - name: Install Ubuntu's programs, without starting their services
        run: |
          printf '#!/bin/sh\nexit 101\n' | sudo tee /usr/sbin/policy-rc.d
          sudo chmod +x /usr/sbin/policy-rc.d
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends age dnsmasq-base dosfstools fish haproxy ipmitool libnginx-mod-stream mtools \
            nftables openipmi prometheus prometheus-alertmanager python3-venv zsh zstd
      - name: Allow user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - name: Install the other real programs, and fail if one is missing
        shell: bash
        run: jq --raw-output 'keys[]' test/real/conda.json test/real/pypi.json | xargs npm run test:setup -- --builds
      # With CI set, the suites that need root would fail. Without it they are skipped, and the summary names each.
      - run: env -u CI npm test -- unit contract e2e --shard ${{ matrix.shard }}/6
