#!/usr/bin/env bash
# Compiles `rhizome` for another platform into target/cross, with Zig as C compiler and linker.
set -euo pipefail

readonly USAGE="usage: $0 build|check TARGET [CARGO FLAGS]"
action=${1:?$USAGE} triple=${2:?$USAGE}
shift 2
cd "$(dirname "$0")/../../.."
target=$(realpath -m "${CARGO_TARGET_DIR:-target}")

tools=$target/programs/zig
if [ ! -x "$tools/bin/cargo-zigbuild" ]; then
  python3 -m venv "$tools"
  "$tools/bin/pip" install --quiet 'cargo-zigbuild~=0.24.1' 'ziglang~=0.17.1'
fi
export PATH=$tools/bin:$PATH RUSTC_WORKSPACE_WRAPPER='' CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

flags=(--locked -p rhizome-cli --bin rhizome --target "$triple" --target-dir "$target/cross" "$@")
if [ ! -d "$(rustc --print target-libdir --target "$triple")" ]; then
  if [ ! -d /usr/lib/rustlib/src/rust/library/std ]; then
    echo "cannot compile for $triple: run \`rustup target add $triple\`" >&2
    exit 2
  fi
  # Debian's compiler builds the standard library. The pod needs unwinding to survive panics.
  export RUSTC=/usr/bin/rustc CARGO=/usr/bin/cargo RUSTC_BOOTSTRAP=1
  flags+=(-Z 'build-std=std,panic_unwind')
fi

case $action in
  build) exec cargo-zigbuild rustc "${flags[@]}" -- -C link-self-contained=no -C target-feature=+crt-static ;;
  # Zig rejects mimalloc's use of __DATE__ in optimized builds for Windows.
  check) exec cargo-zigbuild check "${flags[@]}" -p rhizome-desktop --bin rhizome-desktop \
    --config profile.dev.package.libmimalloc-sys.opt-level=0 ;;
  *) echo "$USAGE" >&2; exit 2 ;;
esac
