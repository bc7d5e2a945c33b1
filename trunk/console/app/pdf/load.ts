// Loads the PDF reader on first use. It needs no framework, and is built by `pdf-bundle.js`.

import './reader.css';
import type * as Reader from './reader.ts';

/** The hash of each of the reader's scripts, by name. `pdf-bundle.js` defines it. */
declare const PDF_SCRIPTS: Record<string, string>;

const addressOf = (name: string) => new URL(name, import.meta.url).href;

let loaded: Promise<typeof Reader> | undefined;

export const showPdf: typeof Reader.showPdf = async (...args) => {
  loaded ??= load().catch((cause: unknown) => {
    loaded = undefined;
    throw new Error('The PDF reader could not be loaded. Connect, and reload the page.', { cause });
  });
  return (await loaded).showPdf(...args);
};

async function load() {
  await Promise.all(Object.entries(PDF_SCRIPTS).map(([name, hash]) => preload(addressOf(name), hash)));
  return import(addressOf('pdf.js'));
}

/**
 * Another program may hold the console's port by now, and `import` cannot check a hash. This puts
 * a checked module into the page's module map, where later imports find it.
 */
function preload(href: string, integrity: string) {
  const link = Object.assign(document.createElement('link'), { rel: 'modulepreload', integrity, href });
  return new Promise((onload, onerror) => {
    if (!link.relList.supports('modulepreload')) throw new Error('this browser is too old');
    document.head.append(Object.assign(link, { onload, onerror }));
  }).finally(() => link.remove());
}
