#!/usr/bin/env bash
# Builds the Windows installer on Linux, and prints its path. See docs/guide/install.md.
set -euo pipefail

readonly USAGE="Usage: $0 [--out FOLDER] [--binaries FOLDER] [--version TEXT] [--quick]

  --out FOLDER       where to write the installer [default: target/dist]
  --binaries FOLDER  package these programs instead of making a release build with MinGW
  --version TEXT     the version that Windows shows [default: the release's]
  --quick            do not compress, for tests"
readonly TRIPLE=x86_64-pc-windows-gnu

root=$(realpath "$(dirname "$0")/../../../..")
target=$(realpath -m "${CARGO_TARGET_DIR:-$root/target}")
out=$target/dist binaries='' compress=auto
version=$(sed -n 's/^version = "\(.*\)"$/\1/p' "$root/Cargo.toml")
while (($#)); do
  case $1 in
    --out) out=$(realpath -m "${2:?--out needs a folder}"); shift ;;
    --binaries) binaries=$(realpath -e "${2:?--binaries needs a folder}"); shift ;;
    --version) version=${2:?--version needs a text}; shift ;;
    --quick) compress=off ;;
    -h | --help) echo "$USAGE"; exit ;;
    *) echo "unknown option $1"$'\n'"$USAGE" >&2; exit 2 ;;
  esac
  shift
done
command -v makensis >/dev/null || { echo 'cannot build the installer: nsis is not installed' >&2; exit 2; }

cd "$root"
if [ -z "$binaries" ]; then
  RHIZOME_CONSOLE_REQUIRED=1 cargo build --locked --release --target $TRIPLE --target-dir "$target/cross" \
    -p rhizome-cli -p rhizome-desktop >&2
  binaries=$target/cross/$TRIPLE/release
fi
mkdir -p "$out"
file=$out/rhizome-$version-setup.exe
makensis -V2 -WX "-DVERSION=$version" "-DBINARIES=$binaries" "-DROOT=$root" "-DOUT=$file" \
  "-DCOMPRESS=$compress" trunk/cli/package/windows/rhizome.nsi >&2
echo "$file"
