// The PDF reader: scrolling pages with selectable text, a page number and zoom.

import { openPdf } from './document.ts';
import { Sheet } from './sheet.ts';

/** Each page has an element, also while it is not drawn. */
const PAGES_MAX = 10_000;

/** Multiples of the width that fits. */
const ZOOMS = [0.5, 0.75, 1, 1.5, 2, 3];

interface Options {
  /** The page to start at, from 1. */
  page?: number;
  password?: string;
  /** Closes the document. */
  signal: AbortSignal;
}

const create = <K extends keyof HTMLElementTagNameMap>(tag: K, properties: object) =>
  Object.assign(document.createElement(tag), properties);

/**
 * Fills `container`, which must be positioned and have a size. Rejects if the file is unreadable,
 * with the name `PasswordException` if it needs another password.
 */
export async function showPdf(container: HTMLElement, file: Blob, { page = 1, password, signal }: Options) {
  const pdf = await openPdf(new Uint8Array(await file.arrayBuffer()), password, signal);
  const { width, height } = (await pdf.getPage(1)).getViewport({ scale: 1 });
  signal.throwIfAborted();
  const length = Math.min(pdf.numPages, PAGES_MAX);
  const sheets = Array.from({ length }, (_, index) => new Sheet(pdf, index + 1, width / height));
  const pages = create('div', { className: 'pdf-pages', tabIndex: 0, role: 'region', ariaLabel: 'Pages' });
  pages.append(...sheets.map(({ element }) => element));
  const root = create('div', { className: 'pdf-reader' });
  const { bar, go } = toolbar(pages, pdf.numPages, signal);
  root.append(pages, bar);
  container.replaceChildren(root);
  signal.addEventListener('abort', () => root.remove());
  go(page);
  drawVisible(pages, sheets, signal);
}

function toolbar(pages: HTMLElement, total: number, signal: AbortSignal) {
  const sheets = [...pages.children] as HTMLElement[];
  const field = create('input', { type: 'number', min: 1, max: sheets.length, ariaLabel: 'Page number' });
  let zoom = ZOOMS.indexOf(1);
  /** The last scroll position that the field describes, and the pages' width then. */
  let place = { top: 0, height: 1, width: 0 };
  const scrollTo = (top: number) => {
    pages.scrollTop = top;
    place = { top: pages.scrollTop, height: pages.scrollHeight, width: sheets[0].clientWidth };
  };
  const go = (number: number) => {
    field.valueAsNumber = Math.min(Math.max(Math.trunc(number) || 1, 1), sheets.length);
    scrollTo(sheets[field.valueAsNumber - 1].offsetTop - sheets[0].offsetTop);
  };
  const zoomBy = (step: number) => {
    zoom = Math.min(Math.max(zoom + step, 0), ZOOMS.length - 1);
    pages.style.setProperty('--pdf-zoom', String(ZOOMS[zoom]));
  };
  // Zooming and turning the device keep the place.
  const resizes = new ResizeObserver(() => {
    if (place.width !== sheets[0].clientWidth) scrollTo((place.top / place.height) * pages.scrollHeight);
  });
  resizes.observe(sheets[0]);
  signal.addEventListener('abort', () => resizes.disconnect());
  field.onchange = () => go(field.valueAsNumber);
  pages.onscroll = () => {
    const { scrollTop: top, scrollHeight: height, clientHeight } = pages;
    if (top === place.top || place.width !== sheets[0].clientWidth) return;
    place = { ...place, top, height };
    // The line moves from the top to the bottom of the view, so that the last page is reached.
    const line = (top / (height - clientHeight || 1)) * height;
    field.valueAsNumber = Math.max(sheets.findLastIndex(({ offsetTop }) => offsetTop <= line), 0) + 1;
  };
  const button = (textContent: string, ariaLabel: string, step: number) =>
    create('button', { type: 'button', textContent, ariaLabel, title: ariaLabel, onclick: () => zoomBy(step) });
  const bar = create('div', { className: 'pdf-bar' });
  bar.append('Page', field, `of ${total}`, button('−', 'Zoom out', -1), button('+', 'Zoom in', 1));
  return { bar, go };
}

/** Draws the sheets that are near the view, and again when their width changes. */
function drawVisible(pages: HTMLElement, sheets: Sheet[], signal: AbortSignal) {
  const byElement = new Map<Element, Sheet>(sheets.map((sheet) => [sheet.element, sheet]));
  const widths = new Map<Element, number>();
  const resizes = new ResizeObserver((changes) => {
    for (const { target } of changes) {
      if (widths.get(target) === target.clientWidth) continue;
      widths.set(target, target.clientWidth);
      byElement.get(target)?.show();
    }
  });
  const visibility = new IntersectionObserver(
    (changes) => {
      for (const { target, isIntersecting } of changes) {
        if (isIntersecting) resizes.observe(target);
        else resizes.unobserve(target);
        if (!isIntersecting && widths.delete(target)) byElement.get(target)?.hide();
      }
    },
    { root: pages, rootMargin: '50%' },
  );
  byElement.forEach((_, element) => visibility.observe(element));
  signal.addEventListener('abort', () => [resizes, visibility].forEach((it) => it.disconnect()));
}
