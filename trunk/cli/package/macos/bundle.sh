#!/usr/bin/env bash
# Puts the programs of a macOS build into Rhizome.app, whose Info.plist explains the consent dialogs.
set -euo pipefail

readonly USAGE="usage: $0 BINARIES OUT"
binaries=${1:?$USAGE} app=${2:?$USAGE}/Rhizome.app
here=$(dirname "$0")
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$here/../../../../Cargo.toml")

mkdir -p "$app/Contents/MacOS"
cp "$binaries/rhizome" "$binaries/rhizome-desktop" "$app/Contents/MacOS"
sed "s/@VERSION@/$version/" "$here/Info.plist" >"$app/Contents/Info.plist"
plutil -lint "$app/Contents/Info.plist"
# macOS records consent for a signature. An ad hoc one needs no certificate.
codesign --force --deep --sign - "$app"
