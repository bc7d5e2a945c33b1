# Extracts the ActivityPub server snac into the folder $0, without root. Debian 12 has it only in
# backports, whose package list goes to a temporary folder.
set -e
mkdir -p "$0"
target=$(cd "$0" && pwd)
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT
cd "$work"
if ! apt-get -qq download snac2 2>/dev/null; then
  mkdir -p lists/partial
  keyring=/usr/share/keyrings/debian-archive-keyring.gpg
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Codename: bookworm' | head -n 1)
  echo "deb [signed-by=$keyring] $mirror bookworm-backports main" >sources.list
  set -- -qq -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- \
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work"
  apt-get "$@" update
  apt-get "$@" download snac2
fi
dpkg-deb --fsys-tarfile snac2_*.deb | tar -x -C "$target" --strip-components=3 ./usr/bin/snac
