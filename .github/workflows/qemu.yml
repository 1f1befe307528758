# One job on released Talos in QEMU (docs/given-machines.md). Its steps are in test/talos/qemu/. This workflow has never run.
name: Talos in QEMU

on:
  workflow_call:
    inputs:
      job:
        description: readme, newest-talos, or a job of test/talos/qemu/jobs.ts
        type: string
        required: true

permissions:
  contents: read

env:
  JOB: ${{ inputs.job }}

defaults:
  run:
    shell: bash

jobs:
  qemu:
    name: ${{ inputs.job }}
    runs-on: ubuntu-24.04
    # The slow steps have shorter limits of their own, so that the evidence is still kept after a timeout.
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - name: Check that the runner has KVM and enough memory, which that of a private repository has not
        run: test -e /dev/kvm && test "$(awk '/^MemTotal/ { print $2 }' /proc/meminfo)" -gt 14000000
      - name: Install Ichor as the README says
        run: npm run install:global
      - name: Choose the versions
        env:
          GH_TOKEN: ${{ github.token }}
        run: node tools/run.js test/talos/qemu/main.ts versions "$JOB" | grep -E '^(TALOS|KUBERNETES)=' >>"$GITHUB_ENV"
      - name: Make room for the disks, and add swap for the upgrades
        run: |
          sudo rm -rf /usr/local/lib/android /usr/share/dotnet
          sudo fallocate --length 8G /mnt/qemu.swap
          sudo chmod 600 /mnt/qemu.swap
          sudo mkswap /mnt/qemu.swap
          sudo swapon /mnt/qemu.swap
      - name: Install QEMU, talosctl and kubectl
        working-directory: ${{ runner.temp }}
        run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends ovmf qemu-system-x86 qemu-utils
          curl --fail --location --remote-name-all \
            "https://github.com/siderolabs/talos/releases/download/$TALOS/"{talosctl-linux-amd64,sha256sum.txt} \
            "https://dl.k8s.io/release/$KUBERNETES/bin/linux/amd64/"{kubectl,kubectl.sha256}
          sha256sum --check --ignore-missing sha256sum.txt
          echo "$(cat kubectl.sha256)  kubectl" | sha256sum --check
          sudo install talosctl-linux-amd64 /usr/local/bin/talosctl
          sudo install kubectl /usr/local/bin/kubectl
      - name: Start blank machines
        timeout-minutes: 15
        run: node tools/run.js test/talos/qemu/main.ts machines "$JOB"
      - name: Run the job, and put its report into the summary
        timeout-minutes: 80
        run: |
          trap 'test ! -e tmp/given/qemu/report.md || cat tmp/given/qemu/report.md >>"$GITHUB_STEP_SUMMARY"' EXIT
          node tools/run.js test/talos/qemu/main.ts run "$JOB"
      - name: Collect the consoles, the transcript and the doctor's report, without secrets
        if: failure()
        run: node tools/run.js test/talos/qemu/main.ts evidence "$JOB"
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        if: failure()
        with:
          name: evidence-${{ inputs.job }}
          path: tmp/evidence/
          retention-days: 14
