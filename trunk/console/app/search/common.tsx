// What the results for documents and for the text of files share.

const DELAY_MS = 120;

/** UTF-16 offsets. */
export type Range = { start: number; end: number };

/** Waits for a pause in typing. */
export async function afterTyping(signal: AbortSignal) {
  await new Promise((resolve) => setTimeout(resolve, DELAY_MS));
  signal.throwIfAborted();
}

export const highlight = (text: string, ranges: Range[] = []) => [
  ...ranges.flatMap(({ start, end }, index) => [
    text.slice(ranges[index - 1]?.end ?? 0, start),
    <mark>{text.slice(start, end)}</mark>,
  ]),
  text.slice(ranges.at(-1)?.end ?? 0),
];
