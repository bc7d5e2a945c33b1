#!/usr/bin/env bash
# Prepares `cargo verify windows`: finds Wine, and compiles the programs and the unit tests that
# `wine.test.js` runs into target/windows. Arguments select among pod, shell and units.
set -euo pipefail

readonly TRIPLE=x86_64-pc-windows-gnu
cd "$(dirname "$0")/../../../.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
out=$target/windows
mkdir -p "$out"

# Rust's programs need Wine 9 or newer, which Debian 12 lacks. Debian 13's then runs in a container.
version=$(wine --version 2>/dev/null | grep -Eo '[0-9]+' | head -1) || true
system=${RHIZOME_WINE_ROOT:-$target/programs/wine}
if ((${version:-0} >= 9)); then
  printf '#!/bin/sh\nexec "$@"\n' >"$out/with-wine"
else
  [ -d "$system/usr/lib/wine" ] || mmdebstrap --variant=essential --include=wine,wine64 trixie "$system"
  mounts=(--ro-bind "$system/usr" /usr --ro-bind "$system/etc" /etc --symlink usr/bin /bin --symlink usr/lib /lib
    --symlink usr/lib64 /lib64 --dev /dev --bind /proc /proc --bind /tmp /tmp)
  printf '#!/bin/bash\nexec bwrap %s "$@"\n' "${mounts[*]@Q}" >"$out/with-wine"
fi
chmod +x "$out/with-wine"
[ -d "$(rustc --print target-libdir --target $TRIPLE)" ] || rustup target add $TRIPLE

# The test moves little data, so only cryptography is worth optimizing.
flags=(--locked --target "$TRIPLE" --target-dir "$target/cross")
for package in $(sed -n 's/^\[profile\.dev\.package\.\([a-z0-9_-]*\)\]$/\1/p' Cargo.toml); do
  case $package in
    blake3 | chacha20 | *-dalek | poly1305 | ring | sha2) ;;
    *) flags+=(--config "profile.dev.package.$package.opt-level=0") ;;
  esac
done
program() {
  cargo build "${flags[@]}" --keep-going -p "$1"
  x86_64-w64-mingw32-strip -o "$out/$2" "$target/cross/$TRIPLE/debug/$2"
}
pod() { program rhizome-cli rhizome.exe; }
shell() { program rhizome-desktop rhizome-desktop.exe; }
# Selecting the binary's package, which has no library, keeps the features of its dependencies.
units() {
  cargo test "${flags[@]}" --no-run --lib --message-format=json-render-diagnostics \
    -p rhizome-cli -p rhizome-system -p rhizome-store -p rhizome-directory |
    sed -n 's/.*"executable":"\([^"]*\)".*/\1/p' | while read -r file; do
    name=${file##*/}
    cp "$file" "$out/${name%-*}.test.exe"
  done
}

(($#)) || set -- pod shell units
for part; do "$part"; done
