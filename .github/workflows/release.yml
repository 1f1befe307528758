# A tag such as v0.5.0 runs the tests, pushes the container image, and makes a draft release with the executables and the npm package.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  package:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Check that the tag is the package's version
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - run: npm pack
      - name: Try the package
        run: |
          npm install --global ./ichor-*.tgz
          ichor rehearse examples/demo/cluster.yaml
      - uses: actions/upload-artifact@v7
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

  image:
    needs: [package, executable]
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, arch: amd64 }
          - { runner: ubuntu-24.04-arm, arch: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Build and try the image
        run: |
          docker build --file Containerfile --tag ichor --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
          docker run --rm ichor rehearse /opt/ichor/lib/node_modules/ichor/examples/demo/cluster.yaml
      - name: Push it to the repository's packages
        env:
          ARCH: ${{ matrix.arch }}
          GH_TOKEN: ${{ github.token }}
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}-$ARCH"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker tag ichor "$image"
          docker push "$image"

  release:
    needs: [package, executable, image]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: built
      # mise picks a file by the system and architecture in its name, and prefers archives. So only the executables may have such a name.
      - name: Write the checksums
        run: |
          mv built/*/ichor-* built/ubuntu-24.04/LICENSES.txt .
          sha256sum ichor-* >SHA256SUMS
      - name: Give both images one tag, and create the draft
        run: |
          image="ghcr.io/${GITHUB_REPOSITORY,,}:${GITHUB_REF_NAME#v}"
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$image" "$image-amd64" "$image-arm64"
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
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: built
      - name: Add the executable and its checksum to the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          mv built/*/ichor-* .
          sha256sum ichor-* >SHA256SUMS
          gh release upload "$GITHUB_REF_NAME" --clobber ichor-darwin-amd64 SHA256SUMS
