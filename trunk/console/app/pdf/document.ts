// Opens a PDF with PDF.js, under a policy that allows no worker, WebAssembly or evaluated code.
// The document's scripts, links and forms stay inert, because their layers are never created.

import { getDocument } from 'pdfjs-dist/legacy/build/pdf.mjs';
// With this module loaded, PDF.js parses in the page instead of starting a worker.
import 'pdfjs-dist/legacy/build/pdf.worker.mjs';

/** The hash of `pdf-data.bin`, and the offset and length of its files. `pdf-bundle.js` defines it. */
declare const PDF_DATA: { integrity: string; ranges: Record<string, [number, number]> };

/** Larger images are left out: decoding one could exhaust a phone's memory. */
const IMAGE_PIXELS_MAX = 100e6;

const BASE = new URL('./', import.meta.url).href;

let archive: Promise<ArrayBuffer> | undefined;

async function fetchArchive() {
  const response = await fetch(`${BASE}pdf-data.bin`, { integrity: PDF_DATA.integrity });
  return response.arrayBuffer();
}

/** Supplies the character maps and symbol fonts that some documents do not embed. */
class BundledData {
  async fetch({ filename }: { filename: string }) {
    const range = Object.hasOwn(PDF_DATA.ranges, filename) ? PDF_DATA.ranges[filename] : undefined;
    if (!range) throw new Error(`${filename} is not bundled`);
    archive ??= fetchArchive().catch((error: unknown) => {
      archive = undefined;
      throw error;
    });
    return new Uint8Array((await archive).slice(range[0], range[0] + range[1]));
  }
}

/** The document stays open until `signal` aborts. */
export function openPdf(data: Uint8Array, password: string | undefined, signal: AbortSignal) {
  signal.throwIfAborted();
  const task = getDocument({
    data,
    password,
    BinaryDataFactory: BundledData,
    useWorkerFetch: false,
    disableWorkerRendering: true,
    enableXfa: false,
    useWasm: false,
    // The JavaScript decoders of scanned pages.
    wasmUrl: BASE,
    maxImageSize: IMAGE_PIXELS_MAX,
    verbosity: 0,
  });
  signal.addEventListener('abort', () => task.destroy());
  return task.promise;
}
