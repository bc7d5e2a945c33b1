// Vite's plugin for apps that are built: they open without a network, and can be installed.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';

/** What it adds to the app. */
const WORKER = 'offline.js';
const MANIFEST = 'app.webmanifest';
const ICON = 'app.svg';

/** What is there for whoever serves the app, and given to no page; or only for who looks for bugs. */
const FOR_HOSTS = /(^|\/)(\..*|_headers|_redirects|_routes\.json|CNAME|web\.config|staticwebapp\.config\.json|[^/]*\.map)$/;

const file = (name) => readFileSync(new URL(name, import.meta.url), 'utf8');

/** Keeps the files of the app on the device, each checked by its hash; not those whose path matches `except`. */
export function offline({ except } = {}) {
  let config;
  /** What the app calls itself, if it is a page and describes itself nowhere else. */
  let title;
  let isPage = false;
  return {
    name: 'rhizome:offline',
    apply: 'build',
    enforce: 'post',
    configResolved: (resolved) => void (config = resolved),
    transformIndexHtml(html, { path }) {
      isPage = true;
      const base = baseAt(path, config);
      const script = file('register.js').replace('__WORKER__', () => JSON.stringify(base + WORKER));
      const tags = [{ tag: 'script', attrs: { type: 'module' }, children: script, injectTo: 'body' }];
      if (/<link[^>]*\brel=["']?manifest/i.test(html)) return tags;
      title = /<title>([^<]*)/i.exec(html)?.[1].trim() || 'App';
      return [...tags, { tag: 'link', attrs: { rel: 'manifest', href: base + MANIFEST } }];
    },
    writeBundle({ dir }, bundle) {
      if (!isPage) return;
      const isOwn = (name) => isOfApp(name, bundle, config);
      if (isOwn(WORKER)) this.error(`rhizome(): cannot add the service worker because ${WORKER} already exists; rename that file, or set \`offline: false\``);
      if (title) describe(dir, title, isOwn);
      const paths = filesIn(dir).filter((path) => !except || path.search(except) < 0);
      const files = Object.fromEntries(paths.map((path) => [path, hashOf(join(dir, path))]));
      // A function, because `$` means something in a text that replaces.
      const worker = file('worker.js').replace('__FILES__', () => JSON.stringify(files, null, 2));
      writeFileSync(join(dir, WORKER), `${worker}\n${file('../storage/worker.js')}`);
    },
  };
}

/** Browsers go on with a worker whose file is gone, and so with the version that it kept: another takes its place. */
export function online() {
  let config;
  return {
    name: 'rhizome:online',
    apply: 'build',
    enforce: 'post',
    configResolved: (resolved) => void (config = resolved),
    writeBundle({ dir }, bundle) {
      const isPage = Object.keys(bundle).some((name) => name.endsWith('.html'));
      if (isPage && !isOfApp(WORKER, bundle, config)) writeFileSync(join(dir, WORKER), file('leaving.js'));
    },
  };
}

/** Where the app begins, seen from its page at `path`. */
function baseAt(path, { base }) {
  return base === './' ? `${posix.relative(posix.dirname(path), '/') || '.'}/` : base;
}

/** Whether vite built or copied such a file. Not whatever lies in the folder: that may be of the build before. */
function isOfApp(name, bundle, { publicDir, build }) {
  return name in bundle || (Boolean(publicDir) && build.copyPublicDir && existsSync(join(publicDir, name)));
}

/** Tells systems what they install, with the app's own files where it has them. */
function describe(dir, name, isOwn) {
  const icons = [{ src: ICON, sizes: 'any', type: 'image/svg+xml' }];
  const about = { name, short_name: name, start_url: '.', display: 'standalone', icons };
  if (!isOwn(MANIFEST)) writeFileSync(join(dir, MANIFEST), `${JSON.stringify(about, null, 2)}\n`);
  if (!isOwn(ICON)) writeFileSync(join(dir, ICON), file('app.svg'));
}

function filesIn(dir) {
  const found = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const paths = found.map((one) => relative(dir, join(one.parentPath ?? one.path, one.name)).split(sep).join('/'));
  return paths.filter((path) => path !== WORKER && !FOR_HOSTS.test(path)).sort();
}

function hashOf(path) {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}
