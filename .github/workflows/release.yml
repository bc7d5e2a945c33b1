# Builds the packages for a version tag, and attaches them to a draft release.
# This workflow has never run. `cargo verify release` lints it and type-checks its targets.
name: Release

on:
  push:
    tags: ['v*']
  workflow_dispatch:

permissions:
  contents: read

env:
  RHIZOME_CONSOLE_REQUIRED: '1'

defaults:
  run:
    shell: bash

jobs:
  linux:
    # The x86-64 binary needs the glibc of this image or a newer one.
    runs-on: ubuntu-22.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install the toolchains
        run: |
          rustup default 1.100.1
          rustup target add wasm32-unknown-unknown aarch64-unknown-linux-musl
          sudo apt-get update
          sudo apt-get install -y qemu-user python3-venv
      - run: trunk/cli/package/build.sh --out dist
      - run: trunk/cli/package/build.sh --out dist --arm64 --prebuilt-wasm
      - run: npm pack ./sdk/js ./sdk/create --pack-destination dist
      - uses: actions/upload-artifact@v4
        with:
          name: linux-and-npm
          path: dist

  desktop:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-latest, target: aarch64-apple-darwin, binary: rhizome }
          - { runner: macos-latest, target: x86_64-apple-darwin, binary: rhizome }
          - { runner: windows-latest, target: x86_64-pc-windows-msvc, binary: rhizome.exe }
    runs-on: ${{ matrix.runner }}
    env:
      TRIPLE: ${{ matrix.target }}
      BINARY: ${{ matrix.binary }}
      # A new Windows installation lacks the Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Test the crates that make system calls
        run: |
          rustup default 1.100.1
          rustup target add "$TRIPLE"
          cargo test --locked --no-fail-fast --lib --target "$TRIPLE" \
            -p rhizome-system -p rhizome-store -p rhizome-records -p rhizome-pin -p rhizome-directory
      - name: Build
        run: |
          cargo build --locked --release -p rhizome-cli -p rhizome-desktop --target "$TRIPLE"
          "target/$TRIPLE/release/$BINARY" --version
          mkdir dist
          tar -czf "dist/rhizome-$TRIPLE.tar.gz" README.md CHANGELOG.md LICENSE-* -C "target/$TRIPLE/release" "$BINARY" "${BINARY/rhizome/rhizome-desktop}"
      - name: Sync a folder, and read it back from a backup
        run: trunk/cli/package/smoke.sh "target/$TRIPLE/release/$BINARY"
      - name: Bundle the app
        if: runner.os == 'macOS'
        run: |
          trunk/cli/package/macos/bundle.sh "target/$TRIPLE/release" target
          ditto -c -k --keepParent target/Rhizome.app "dist/rhizome-$TRIPLE.app.zip"
      - uses: actions/upload-artifact@v4
        with:
          name: ${{ matrix.target }}
          path: dist

  installer:
    # Only Debian's and Ubuntu's NSIS builds 64-bit installers.
    needs: desktop
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/download-artifact@v4
        with:
          name: x86_64-pc-windows-msvc
          path: binaries
      - run: |
          sudo apt-get update
          sudo apt-get install -y nsis
          tar -xf binaries/*.tar.gz -C binaries
          trunk/cli/package/windows/build.sh --binaries binaries --out dist
      - uses: actions/upload-artifact@v4
        with:
          name: installer
          path: dist

  draft:
    if: github.ref_type == 'tag'
    needs: [linux, desktop, installer]
    runs-on: ubuntu-latest
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
      GH_REPO: ${{ github.repository }}
    steps:
      - uses: actions/download-artifact@v4
        with:
          merge-multiple: true
      - run: sha256sum -- *rhizome* >SHA256SUMS
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --generate-notes ./*
