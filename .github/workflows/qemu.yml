# The scenarios for given machines, on released Talos in QEMU (docs/given-machines.md). This workflow has never run.
name: Talos in QEMU

on:
  workflow_dispatch:

permissions:
  contents: read

env:
  # The versions after the upgrades, and those of talosctl and kubectl. test/talos/given/qemu.yaml has those before.
  TALOS: v1.14.1
  KUBERNETES: v1.36.3

defaults:
  run:
    shell: bash

jobs:
  scenarios:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 24
      - name: Make room for the disks
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Install QEMU, talosctl and kubectl
        working-directory: ${{ runner.temp }}
        run: |
          test -e /dev/kvm
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends ovmf qemu-system-x86 qemu-utils
          curl --fail --location --remote-name-all \
            "https://github.com/siderolabs/talos/releases/download/$TALOS/"{talosctl-linux-amd64,sha256sum.txt} \
            "https://dl.k8s.io/release/$KUBERNETES/bin/linux/amd64/"{kubectl,kubectl.sha256}
          sha256sum --check --ignore-missing sha256sum.txt
          echo "$(cat kubectl.sha256)  kubectl" | sha256sum --check
          sudo install talosctl-linux-amd64 /usr/local/bin/talosctl
          sudo install kubectl /usr/local/bin/kubectl
      # With the preset `maintenance`, talosctl writes unused configs into its folder, and does not wait for the machines.
      - name: Start blank machines
        working-directory: ${{ runner.temp }}
        timeout-minutes: 15
        run: |
          sudo talosctl cluster create qemu --presets iso,maintenance --talos-version v1.13.9 --kubernetes-version 1.35.4 \
            --cidr 10.5.0.0/24 --controlplanes 3 --workers 1 --memory-controlplanes 3GiB --disks virtio:20GiB
          for address in 10.5.0.{2..5}; do
            until talosctl get discoveredvolumes vda --insecure --nodes "$address"; do sleep 5; done
          done
      - name: Run the scenarios, and put the report into the summary
        run: |
          trap 'cat tmp/given/qemu/report.md >> "$GITHUB_STEP_SUMMARY"' EXIT
          npm run test:talos -- --file test/talos/given/qemu.yaml --upgrade-talos "$TALOS" --upgrade-kubernetes "$KUBERNETES" \
            --confirm erase:cp-1,erase:cp-2,erase:cp-3,erase:w-1
