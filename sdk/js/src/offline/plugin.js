// Vite's plugin for apps that are built: they open without a network, and can be installed.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join, posix, relative, sep } from 'node:path';
import { attachPage } from './rendered.js';

/** What it adds to the app. */
const WORKER = 'offline.js';
const MANIFEST = 'app.webmanifest';
const ICON = 'app.svg';

/** What is there for whoever serves the app, and given to no page; or only for who looks for bugs. */
const FOR_HOSTS = /(^|\/)(\..*|_headers|_redirects|_routes\.json|CNAME|web\.config|staticwebapp\.config\.json|[^/]*\.map)$/;

/** SvelteKit polls this file to learn of a new version. */
const KIT_VERSION = /(^|\/)version\.json$/;

const NO_PAGE = `this build has no HTML page and no SvelteKit client module, so it gets no service worker and does not load offline; \
set \`offline: false\` to accept that`;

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
      const script = registration(JSON.stringify(base + WORKER), 'undefined');
      const tags = [{ tag: 'script', attrs: { type: 'module' }, children: script, injectTo: 'body' }];
      if (/<link[^>]*\brel=["']?manifest/i.test(html)) return tags;
      title = /<title>([^<]*)/i.exec(html)?.[1].trim() || 'App';
      return [...tags, { tag: 'link', attrs: { rel: 'manifest', href: base + MANIFEST } }];
    },
    renderChunk(code, chunk, output) {
      if (!isKitStart(chunk, output, config)) return null;
      // The app may be served below any path, so the worker is found from this module.
      const path = `./${posix.relative(posix.dirname(chunk.fileName), WORKER)}`;
      const attach = `(app) => (${attachPage})(app, ${JSON.stringify(MANIFEST)})`;
      const script = registration(`new URL(${JSON.stringify(path)}, import.meta.url)`, attach);
      return { code: `${code}\n{\n${script}}\n`, map: null };
    },
    writeBundle(output, bundle) {
      const [{ dir }, settings] = [output, this.environment.config];
      if (settings.build.ssr || settings.consumer === 'server') return;
      const isRendered = hasKitStart(bundle, output, config);
      if (!isPage && !isRendered) {
        const isApp = !settings.build.lib && this.environment.name === 'client';
        if (isApp) this.warn(NO_PAGE);
        return;
      }
      if (isRendered) title = packageName(config);
      const isOwn = (name) => isOfApp(name, bundle, settings);
      if (isOwn(WORKER)) this.error(`rhizome(): cannot add the service worker because ${WORKER} already exists; rename that file, or set \`offline: false\``);
      if (title) describe(dir, title, isOwn);
      const isPolled = (path) => isRendered && path in bundle && KIT_VERSION.test(path);
      const paths = filesIn(dir).filter((path) => !isPolled(path) && (!except || path.search(except) < 0));
      const files = Object.fromEntries(paths.map((path) => [path, hashOf(join(dir, path))]));
      // A function, because `$` means something in a text that replaces.
      const worker = file('worker.js')
        .replace('IS_RENDERED = false', `IS_RENDERED = ${isRendered}`)
        .replace('__FILES__', () => JSON.stringify(files, null, 2));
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
    writeBundle(output, bundle) {
      const isPage = Object.keys(bundle).some((name) => name.endsWith('.html')) || hasKitStart(bundle, output, config);
      const isOwn = isOfApp(WORKER, bundle, this.environment.config);
      if (isPage && !isOwn) writeFileSync(join(output.dir, WORKER), file('leaving.js'));
    },
  };
}

/** The script that registers the worker. Its arguments are source text: an address, and a callback. */
function registration(worker, registered) {
  return file('register.js').replace('__REGISTERED__', () => registered).replace('__WORKER__', () => worker);
}

export const isKit = ({ plugins }) => plugins.some(({ name }) => name.startsWith('vite-plugin-sveltekit'));

/** Whether this is the module that every page of a SvelteKit app loads. An inlined bundle is none. */
function isKitStart({ isEntry, name }, { format }, config) {
  return isKit(config) && isEntry && format === 'es' && ['entry/start', 'bundle'].includes(name);
}

function hasKitStart(bundle, output, config) {
  return Object.values(bundle).some((chunk) => isKitStart(chunk, output, config));
}

function packageName({ root }) {
  const path = join(root, 'package.json');
  return (existsSync(path) && JSON.parse(readFileSync(path, 'utf8')).name) || 'App';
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
