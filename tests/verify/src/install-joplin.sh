# Installs Joplin's terminal client into the folder $0. No package's install script runs, because
# some download binaries from elsewhere. The one that Joplin needs, SQLite's, is compiled instead.
set -e
prefix="$0/joplin.env"
mkdir -p "$prefix"
npm install --prefix "$prefix" --ignore-scripts --no-audit --no-fund --loglevel=error joplin@3.5.1
headers=$(node -p 'path.resolve(process.execPath, "../..")')
CFLAGS=-O0 CXXFLAGS=-O0 npm_config_build_from_source=true npm_config_nodedir="$headers" \
  npm rebuild --prefix "$prefix" sqlite3
ln -sf joplin.env/node_modules/.bin/joplin "$0/joplin"
