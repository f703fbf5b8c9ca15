name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  govulncheck:
    uses: ./.github/workflows/govulncheck.yml

  build:
    runs-on: ubuntu-latest
    container: golang:1.27.5-bookworm # packages need the C library of their build, or a newer one
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Go records the tag
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: internal/build/pid1.sh --verify
      - run: make release VERSION="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: bin/release

  draft:
    needs: [govulncheck, build]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: sha256sum --check SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
