#!/usr/bin/env bash
# Tests a binary on the system that built it: a folder is saved, backed up and read back.
set -euo pipefail

program=$(cd "$(dirname "${1:?usage: $0 BINARY}")" && pwd)/${1##*/}
work=$(mktemp -d)
cd "$work"
export RHIZOME_LAN=false
rhizome() { "$program" --dir pod "$@"; }
trap 'rhizome stop; cd /; rm -rf "$work"' EXIT

mkdir -p Files/sub backup
echo text >'Files/sub/a b.txt'
rhizome init --name Ana
rhizome folder add Files --yes
rhizome folder wait
rhizome pin add disk "$PWD/backup"
rhizome stop
rhizome pin verify disk
rhizome recovery kit --json | node -p 'JSON.parse(fs.readFileSync(0)).data.words.toString().replaceAll(",", " ")' >words
rhizome pin extract "$PWD/backup" Files --to restored --words-file words
diff -r Files/sub "$(find restored -name sub)"
