// Service workers forbid `import()`, so the lazily loaded modules are also imported statically.
// Bundlers omit this file (`browser` in package.json), and inline those modules in a worker.

import { preloaded } from '../platform.js';
import * as browser from './browser.js';
// eslint-disable-next-line @typescript-eslint/ban-ts-comment -- Absent until the first build.
// @ts-ignore
import * as bindings from '../../wasm/rhizome_wasm.js';

Object.assign(preloaded, { browser, bindings });
