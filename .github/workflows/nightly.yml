# The upgrades and Longhorn on released Talos. Each has its own runner, so one failure hides no other. This workflow has never run.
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
        job: [patch-upgrade, minor-upgrade, longhorn]
    uses: ./.github/workflows/qemu.yml
    with:
      job: ${{ matrix.job }}
