# Part of release.yml. An executable is a copy of the runner's Node.js, so each is built and tested on its own system.
name: Executable

on:
  workflow_call:
    inputs:
      runner:
        type: string
        required: true

permissions:
  contents: read

jobs:
  build:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - name: Build and test the executable
        run: ICHOR_TEST_BINARY=1 npx vitest run test/e2e/binary.test.ts
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ inputs.runner }}
          path: dist/binary/
          if-no-files-found: error
