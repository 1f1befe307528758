# Follows the README on released Talos, with real Cilium and Flux. This workflow has never run.
name: README on Talos

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: readme-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  readme:
    uses: ./.github/workflows/qemu.yml
    with:
      job: readme
