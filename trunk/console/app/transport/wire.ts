// Responses of the console's listener.

import { PodError } from '../model/error.js';
import { parseExact } from '../model/values.js';

export interface Call {
  method: string;
  identity?: string;
  /** The request as JSON. */
  body: string;
}

export interface CallOptions {
  signal?: AbortSignal;
  onEvent?: (event: never) => void;
  onWarning?: (warning: string) => void;
}

export const unreachable = () =>
  new PodError({
    code: 'unavailable',
    message:
      'The pod is not responding. To start it again, run “rhizome open”. ' +
      'Keep this tab open: it reconnects by itself.',
  });

/** Handles one line of a response, and returns the result if it is the last one. */
export function readLine(text: string, { onEvent, onWarning }: CallOptions) {
  const line = parseExact(text);
  if (line.error) throw new PodError(line.error);
  for (const warning of line.warnings ?? []) onWarning?.(warning);
  if (line.ok || line.event === 'done') return { data: line.data };
  onEvent?.(line as never);
}

/** The data of a single response, or of the last line of a streamed one. */
export async function readResponse(response: Response, options: CallOptions = {}) {
  for await (const text of lines(response)) {
    const result = readLine(text, options);
    if (result) return result.data;
  }
  throw unreachable();
}

async function* lines(response: Response) {
  if (!response.body) return;
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const parts = chunk.value.split('\n');
    parts[0] = rest + parts[0];
    rest = parts.pop() ?? '';
    yield* parts;
  }
  if (rest) yield rest;
}

/** Throws the pod's error if the response has one. */
export async function checked(response: Response) {
  if (response.ok) return response;
  const body = await response.json().catch(() => ({}));
  const message = `request failed: ${response.statusText}`;
  throw new PodError(body.error ?? { code: 'unknown', message });
}
