name: Packages

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    container: debian:12 # the packages need a C library that is at least as new as this one
    timeout-minutes: 60
    steps:
      - name: Install what a checkout needs
        run: apt-get update -qq && apt-get install -y -qq --no-install-recommends git ca-certificates
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v3 # with which ./dev fetches the compiler, CMake and Node.js
      - run: ./dev package
      - name: Check that the tag names this version
        run: test "$(build/packaged/perilune version)" = "perilune ${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          if-no-files-found: error
          path: |
            build/package/*.deb
            build/package/*.tar.gz
            build/package/*.tgz
            build/package/*.whl

  # Only this job may write, and it runs no code of the project.
  attach:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: packages
      - name: Attach the packages to the tag's release
        working-directory: packages
        run: |
          sha256sum -- * >../SHA256SUMS
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 ||
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes "CHANGELOG.md lists what is new."
          gh release upload --clobber "$GITHUB_REF_NAME" ./* ../SHA256SUMS
