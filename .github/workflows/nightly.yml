# The upgrades and Longhorn on released Talos, and two checks of the newest published Talos. Each has its own runner, so one failure hides no other. This workflow has never run.
name: Nightly on Talos

on:
  schedule:
    - cron: 17 2 * * *
  workflow_dispatch:

permissions:
  contents: read

jobs:
  talos:
    strategy:
      fail-fast: false
      matrix:
        job: [patch-upgrade, minor-upgrade, longhorn, newest-talos]
    uses: ./.github/workflows/qemu.yml
    with:
      job: ${{ matrix.job }}

  texts:
    name: newest-texts
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - name: Find the newest release or release candidate
        env:
          GH_TOKEN: ${{ github.token }}
        run: node tools/run.js test/talos/qemu/main.ts versions newest-talos | grep -E '^TALOS=' >>"$GITHUB_ENV"
      - name: Copy its programs out of its images
        run: |
          mkdir -p tmp/programs
          docker cp "$(docker create "ghcr.io/siderolabs/talos:$TALOS"):/usr/bin/init" tmp/programs/machined
          docker cp "$(docker create "ghcr.io/siderolabs/imager:$TALOS"):/usr/bin/installer" tmp/programs/installer
      - name: Look for the texts that Ichor relies on
        run: npm run talos:texts -- "$TALOS" tmp/programs
