#!/usr/bin/env bash
# Builds the Linux tarball and the Debian package. See docs/guide/install.md.
set -euo pipefail
umask 022

readonly USAGE="Usage: $0 [--out FOLDER] [--binary FILE] [--prebuilt-wasm] [--arm64] [--quick]

  --arm64          cross-compile a static binary for 64-bit ARM; needs qemu-aarch64
  --out FOLDER     where to write the packages [default: target/dist]
  --binary FILE    package this binary and the rhizome-desktop beside it, without a release build
  --prebuilt-wasm  use sdk/js/wasm as it is
  --quick          compress the phone app less, for tests"

have() { command -v "$1" >/dev/null; }
fail() {
  echo "$1" >&2
  exit 2
}

root=$(realpath "$(dirname "$0")/../../..")
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
out=$target/dist binary='' prebuilt_wasm='' arm64='' quick=''
while (($#)); do
  case $1 in
    --out) out=$(realpath -m "${2:?--out needs a folder}"); shift ;;
    --binary) binary=$(realpath -e "${2:?--binary needs a file}"); shift ;;
    --prebuilt-wasm) prebuilt_wasm=yes ;;
    --arm64) arm64=yes ;;
    --quick) quick=yes ;;
    -h | --help) echo "$USAGE"; exit ;;
    *) fail "unknown option $1"$'\n'"$USAGE" ;;
  esac
  shift
done
have npm || fail 'cannot build the phone app: Node.js with npm is not installed'
machine=$(uname -m) emulator=()
if [ -n "$arm64" ] && [ "$machine" != aarch64 ]; then
  machine=aarch64 emulator=(qemu-aarch64)
  have qemu-aarch64 || fail 'cannot generate the man pages: qemu-user is not installed'
fi
rhizome() { "${emulator[@]}" "$binary" "$@"; }

cd "$root"
export CARGO_TARGET_DIR=$target
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

compile() {
  [ -n "$prebuilt_wasm" ] || node sdk/js/scripts/build.js
  [ trunk/console/node_modules/.package-lock.json -nt trunk/console/package-lock.json ] ||
    npm ci --prefix trunk/console --include=dev --ignore-scripts --no-audit
  if [ -z "$binary" ] && [ -n "$arm64" ]; then
    RHIZOME_CONSOLE_REQUIRED=1 trunk/cli/package/cross.sh build aarch64-unknown-linux-musl --release
    binary=$target/cross/aarch64-unknown-linux-musl/release/rhizome
  elif [ -z "$binary" ]; then
    RHIZOME_CONSOLE_REQUIRED=1 cargo build --locked --release -p rhizome-cli -p rhizome-desktop
    binary=$target/release/rhizome
  fi
}

# Fills an installation prefix.
stage() {
  local share=$1/share
  install -D "$binary" "$1/bin/rhizome"
  [ -n "$arm64" ] || strip "$1/bin/rhizome"
  node trunk/console/phone/build.js ${quick:+--quick} "$share/rhizome/app"
  rhizome man --quiet --to "$share/man/man1"
  gzip -9n "$share"/man/man1/*.1
  mkdir -p "$share"/{bash-completion/completions,zsh/site-functions,fish/vendor_completions.d}
  rhizome completions bash >"$share/bash-completion/completions/rhizome"
  rhizome completions zsh >"$share/zsh/site-functions/_rhizome"
  rhizome completions fish >"$share/fish/vendor_completions.d/rhizome.fish"
  install -Dm644 -t "$share/applications" trunk/cli/package/rhizome.desktop
  if [ -z "$arm64" ] && [ -x "$binary-desktop" ]; then
    install -s "$binary-desktop" "$1/bin/rhizome-desktop"
  else
    echo 'The package has no rhizome-desktop; its menu entry opens a browser.'
    sed -i 's/^Exec=.*/Exec=rhizome open/' "$share/applications/rhizome.desktop"
  fi
  install -Dm644 trunk/console/app/logo.svg "$share/icons/hicolor/scalable/apps/rhizome.svg"
  install -Dm644 -t "$share/doc/rhizome" README.md CHANGELOG.md LICENSE-APACHE LICENSE-MIT
  cp -r docs "$share/doc/rhizome"
  chmod -R u=rwX,go=rX "$1"
}

# Only the tarball has a file list: `rhizome uninstall` deletes what it names.
tarball() (
  cd "$work/$name"
  touch share/rhizome/files.txt
  find bin share -type f | LC_ALL=C sort >share/rhizome/files.txt
  tar -C "$work" --sort=name --owner=0 --group=0 -czf "$out/$name.tar.gz" "$name"
  rm share/rhizome/files.txt
  echo "$out/$name.tar.gz"
)

deb() (
  cd "$work"
  mkdir -p debian deb/DEBIAN
  mv "$name" deb/usr
  mv deb/usr/share/zsh/{site-functions,vendor-completions}
  cat "$root"/LICENSE-{MIT,APACHE} >deb/usr/share/doc/rhizome/copyright
  # dpkg-shlibdeps insists on this file.
  touch debian/control
  if [ -n "$arm64" ]; then
    depends=ca-certificates architecture=arm64
  else
    depends=$(dpkg-shlibdeps -O deb/usr/bin/*)
    architecture=$(dpkg --print-architecture)
  fi
  cat >deb/DEBIAN/control <<END
Package: rhizome
Version: $version
Architecture: $architecture
Maintainer: ${DEBFULLNAME:-Rhizome contributors}${DEBEMAIL:+ <$DEBEMAIL>}
Installed-Size: $(du -sk deb/usr | cut -f1)
Depends: ${depends#shlibs:Depends=}
Recommends: ffmpeg, libheif-examples, poppler-utils, xdg-utils, xdg-desktop-portal-gtk | xdg-desktop-portal-backend
Section: utils
Priority: optional
Description: local-first, end-to-end encrypted personal data store
 Keeps your documents on your own devices and syncs them, with a web console,
 a phone app and an optional server that stores only encrypted copies.
END
  file=$out/rhizome_${version}_$architecture.deb
  dpkg-deb --root-owner-group -Zgzip -z6 --build deb "$file" >/dev/null
  echo "$file"
)

compile >&2
version=$(rhizome --version | cut -d' ' -f2)
name=rhizome-$version-$machine-linux
stage "$work/$name" >&2
mkdir -p "$out"
tarball
if have dpkg-shlibdeps; then deb; else echo 'Skipped the .deb: dpkg-dev is not installed.' >&2; fi
