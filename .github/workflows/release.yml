# A tag such as v0.5.0 runs the tests, and makes a draft release with the executables and the npm package. Publishing the draft starts publish.yml.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  upgrades:
    needs: test
    strategy:
      fail-fast: false
      matrix:
        job: [patch-upgrade, minor-upgrade]
    uses: ./.github/workflows/qemu.yml
    with:
      job: ${{ matrix.job }}

  # Longhorn may not fit a standard runner, so the draft does not wait for it.
  longhorn:
    needs: test
    uses: ./.github/workflows/qemu.yml
    with:
      job: longhorn

  package:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - uses: actions/setup-node@a0853c24544627f65ddf259abe73b1d18a591444 # v5.0.0
        with:
          node-version: 26
      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm pack
      - name: Try the package
        run: |
          npm install --global ./ichor-*.tgz
          ichor rehearse examples/demo/cluster.yaml
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: package
          path: ichor-*.tgz
          if-no-files-found: error

  executable:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm, macos-15]
    uses: ./.github/workflows/executable.yml
    with:
      runner: ${{ matrix.runner }}

  # Only tries the image, so that no draft is made if it does not build.
  image:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@fbc6f3992d24b796d5a048ff273f7fcc4a7b6c09 # v5.1.0
        with:
          persist-credentials: false
      - name: Build and try the image
        run: |
          docker build --file Containerfile --tag ichor .
          docker run --rm ichor rehearse /opt/ichor/lib/node_modules/ichor/examples/demo/cluster.yaml

  release:
    needs: [upgrades, package, executable, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      id-token: write
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: built
      # mise picks a file by the system and architecture in its name, and prefers archives. So only the executables may have such a name.
      - name: Write the checksums
        run: |
          mv built/*/ichor-* built/ubuntu-24.04/LICENSES.txt .
          sha256sum ichor-* >SHA256SUMS
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-path: ichor-*
      - name: Create the draft
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "Container image: $image" --generate-notes ichor-* SHA256SUMS LICENSES.txt

  # Node.js does not support single executables on Intel Macs, and their runners may be retired. The draft exists before this job fails or waits in vain.
  intel-mac:
    needs: release
    uses: ./.github/workflows/executable.yml
    with:
      runner: macos-15-intel

  add-intel-mac:
    needs: intel-mac
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          path: built
      - uses: actions/attest-build-provenance@a2bbfa25375fe432b6a289bc6b6cd05ecd0c4c32 # v4.1.0
        with:
          subject-path: built/*/ichor-darwin-amd64
      - name: Add the executable and its checksum to the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mv built/*/ichor-* .
          sha256sum ichor-* >SHA256SUMS
          gh release upload "$GITHUB_REF_NAME" --clobber ichor-darwin-amd64 SHA256SUMS
