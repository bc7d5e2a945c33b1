// One page of a PDF. It holds its picture and its text only while it is near the screen.

import { type PDFDocumentProxy, TextLayer } from 'pdfjs-dist/legacy/build/pdf.mjs';

/** Safari refuses a canvas above 16.7 million pixels. */
const CANVAS_PIXELS_MAX = 8e6;

export class Sheet {
  readonly element = document.createElement('div');
  readonly #pdf: PDFDocumentProxy;
  readonly #number: number;
  #drawing?: AbortController;

  /** `ratio` is the width divided by the height, as assumed until the page is read. */
  constructor(pdf: PDFDocumentProxy, number: number, ratio: number) {
    [this.#pdf, this.#number] = [pdf, number];
    Object.assign(this.element, { className: 'pdf-page', role: 'group', ariaLabel: `Page ${number}` });
    this.element.style.aspectRatio = String(ratio);
  }

  /** Draws the page at its current width. The earlier picture stays until that is done. */
  async show() {
    this.#drawing?.abort();
    const { signal } = (this.#drawing = new AbortController());
    try {
      await this.#draw(signal);
    } catch {
      if (!signal.aborted) this.element.replaceChildren('This page cannot be shown.');
    }
  }

  hide() {
    this.#drawing?.abort();
    this.element.replaceChildren();
  }

  async #draw(signal: AbortSignal) {
    const page = await this.#pdf.getPage(this.#number);
    signal.throwIfAborted();
    const { width, height } = page.getViewport({ scale: 1 });
    this.element.style.aspectRatio = String(width / height);
    const viewport = page.getViewport({ scale: this.element.clientWidth / width });
    const sharpest = Math.sqrt(CANVAS_PIXELS_MAX / (viewport.width * viewport.height));
    const pixels = page.getViewport({ scale: viewport.scale * Math.min(devicePixelRatio, sharpest) });
    const [canvas, text] = [document.createElement('canvas'), document.createElement('div')];
    Object.assign(canvas, { width: pixels.width, height: pixels.height, ariaHidden: 'true' });
    const task = page.render({ canvas, viewport: pixels });
    signal.addEventListener('abort', () => {
      task.cancel();
      page.cleanup();
    });
    await task.promise;
    text.className = 'pdf-text';
    text.style.setProperty('--total-scale-factor', String(viewport.scale * viewport.userUnit));
    const textContentSource = await page.getTextContent();
    await new TextLayer({ textContentSource, container: text, viewport }).render();
    signal.throwIfAborted();
    this.element.replaceChildren(canvas, text);
  }
}
