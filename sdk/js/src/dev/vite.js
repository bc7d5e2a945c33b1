// Vite's plugin. While an app is developed, each page is a device of one person, and the network
// between them can be cut; nothing of that is part of what is built, which opens `offline`.

import { existsSync, readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { RhizomeError } from '../error.js';
import { isKit, offline, online } from '../offline/plugin.js';
import { CLOUD_ADDRESS } from './cloud.js';
import { DevServer } from './server.js';

/** What a page is given before the app begins. */
const PAGE = 'virtual:rhizome-dev';

/** Occurs in the SDK's modules that look for the dev server, also after Vite has pre-bundled them. */
const MARKER = '@rhizome/sdk/dev';

const NO_SERVER = "rhizome(): simulated devices need Vite's own HTTP server, so in middleware mode the app is served without them";

/** The service worker for download URLs. Only pages that import `storage` register it. */
const FILE_WORKER = 'rhizome-files.js';

const PACKAGE = fileURLToPath(new URL('../..', import.meta.url));

/** What devices are called that nobody named, and how many there are if nobody says. */
const NAMES = ['laptop', 'phone', 'tablet', 'desktop', 'watch'];
const USUAL = 2;

/** What a pod keeps in its folder. */
const OF_POD = /^(genesis|keys|peers|index|store|next)(\.new|\.unfinished)?$/i;

/** Where the dev server's pod lies, in vite's folder of caches. */
const POD = 'rhizome';

/**
 * Serves the app to several devices: `http://laptop.localhost:5173`, `http://phone.localhost:5173`.
 * `devices` says how many there are, or what they are called. What they write is kept in vite's
 * folder of caches, and in the browser. What is built opens without a network, unless `offline` is
 * false; `offline.except` matches the paths of files that are not kept for that.
 */
export function rhizome({ devices, offline: opens = true } = {}) {
  const built = opens ? offline({ except: opens.except }) : online();
  const plugins = [development(Array.isArray(devices) ? devices.map(asHost) : devices), built];
  return [oneReact, withoutHtmlUnderKit(plugins), ...plugins];
}

/** SvelteKit never calls `transformIndexHtml`, and warns that plugins with that hook may not work. */
function withoutHtmlUnderKit(plugins) {
  const handler = (config) => {
    if (isKit(config)) for (const plugin of plugins) delete plugin.transformIndexHtml;
  };
  return { name: 'rhizome:sveltekit', configResolved: { order: 'pre', handler } };
}

/** A package that is linked from a clone would bring the clone's own React and CodeMirror along. */
const oneReact = {
  name: 'rhizome:react',
  config: () => ({ resolve: { dedupe: ['react', 'react-dom', '@codemirror/state', '@codemirror/view'] } }),
};

/** A page knows its device by the address, which browsers write in lower case. */
function asHost(name) {
  if (/^[\w-]+$/.test(name)) return name.toLowerCase();
  throw RhizomeError.invalid(`rhizome(): invalid name "${name}" in devices; use only letters a to z, digits, - and _`);
}

/**
 * Vite gives files to the pages of any `localhost`, also those of other projects in a workspace; a pod's are its keys
 * and documents. `server.fs.deny` would replace what vite denies by itself, so this adds to what vite made of it.
 */
function denyPods(config) {
  const { cacheDir, fsDenyGlob: isDenied } = config;
  const folders = [cacheDir, '/.vite'].map((caches) => `${caches}/${POD}/`.toLowerCase());
  const isOurs = (path) => folders.some((folder) => path.toLowerCase().includes(folder));
  const isOfPod = (path) => isOurs(path) || isInPod(path);
  config.fsDenyGlob = (path) => isDenied(path) || isOfPod(posix.normalize(path));
}

/** Whether a file lies in a pod, such as one that the project's programs opened in Node. */
function isInPod(path) {
  const folder = posix.dirname(path);
  // A pod may share its folder with the project.
  const isPod = OF_POD.test(posix.basename(path)) && ['genesis', 'keys'].every((name) => existsSync(join(folder, name)));
  return isPod || (folder !== path && isInPod(folder));
}

/** What all settings together ask for: names, a number, or nothing. The last one counts. */
function named(settings) {
  const names = settings.findLast(Array.isArray) ?? [];
  const many = settings.findLast(Number.isInteger) ?? (names.length || USUAL);
  return [...new Set([...names, ...NAMES])].slice(0, many);
}

/** Test runners and frameworks also create such servers for themselves, which no browser visits. */
function warnAtFirstPage({ middlewares, config }) {
  let hasWarned = false;
  middlewares.use((request, _, next) => {
    if (!hasWarned && request.url.endsWith('/@vite/client')) {
      hasWarned = true;
      config.logger.warn(NO_SERVER);
    }
    next();
  });
}

function development(devices) {
  let dev;
  let base;
  let settings;
  /** Whether a framework renders the pages. Their HTML may not pass through plugins. */
  let isRendered;
  /** The dev server of each environment: one that starts anew opens before the old one ends. */
  const servers = new WeakMap();
  const plugin = {
    name: 'rhizome',
    apply: 'serve',
    api: { devices },
    configResolved(config) {
      base = config.base;
      isRendered = config.appType === 'custom';
      // `rhizome dev` brings a plugin of its own, which then does the work of that in the app's settings.
      const all = config.plugins.filter(({ name }) => name === plugin.name);
      settings = all.at(-1) === plugin ? all.map(({ api }) => api.devices) : undefined;
      // A package that is linked from elsewhere is served, too.
      config.server.fs.allow.push(PACKAGE);
      denyPods(config);
    },
    async configureServer(server) {
      if (!settings) return;
      if (!server.httpServer) return warnAtFirstPage(server);
      dev = new DevServer(server, named(settings), join(server.config.cacheDir, POD));
      servers.set(server.environments.client, dev);
      server.middlewares.use(base + FILE_WORKER, (_, response) => {
        response.setHeader('content-type', 'text/javascript');
        response.end(readFileSync(new URL('../storage/worker.js', import.meta.url)));
      });
      await dev.open();
    },
    resolveId: (id) => (id === PAGE ? `\0${PAGE}` : undefined),
    load(id) {
      if (id !== `\0${PAGE}` || !settings) return undefined;
      // A browser may have cached a module that imports it.
      if (!dev) return '';
      return readFileSync(new URL('page.js', import.meta.url), 'utf8')
        .replace('__IDENTITY__', dev.identity)
        .replace('__CLOUD__', CLOUD_ADDRESS)
        .replace('__SIGNED_OUT__', () => String(dev.signedOut))
        .replace('__FILE_WORKER__', () => JSON.stringify(base + FILE_WORKER));
    },
    transform(code, id, options) {
      if (!dev || !isRendered || options?.ssr || id === `\0${PAGE}` || !code.includes(MARKER)) return undefined;
      // Imports run first wherever they are. At the end, this one moves no line.
      return { code: `${code}\nimport '${PAGE}';`, map: null };
    },
    transformIndexHtml() {
      // The address that an import of it has, so that it runs once.
      const attrs = { type: 'module', src: `${base}@id/__x00__${PAGE}` };
      // Without a server of its own, vite serves the app as it is.
      return dev ? [{ tag: 'script', attrs, injectTo: 'head-prepend' }] : [];
    },
    buildEnd() {
      return servers.get(this.environment)?.close();
    },
  };
  return plugin;
}
