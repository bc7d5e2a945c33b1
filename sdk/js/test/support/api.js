// A pod's local API, over the socket in its folder.

import { once } from 'node:events';
import { request } from 'node:http';
import { join } from 'node:path';

/** The lines of a response. */
export async function* lines(folder, method, body) {
  const socketPath = join(folder, 'run', 'rhizome.sock');
  const headers = { 'content-type': 'application/json' };
  // A pooled connection could belong to a pod that has since restarted.
  const sent = request({ headers, method: 'POST', path: `/v1/${method}`, socketPath, agent: false });
  const [response] = await once(sent.end(JSON.stringify(body)), 'response');
  let text = '';
  for await (const part of response.setEncoding('utf8')) {
    const whole = (text + part).split('\n');
    text = whole.pop();
    for (const line of whole) yield JSON.parse(line);
  }
  if (text) yield JSON.parse(text);
}

/** The data of a response. */
export async function ask(folder, method, body) {
  const all = [];
  for await (const line of lines(folder, method, body)) all.push(line);
  const { ok, data, error } = all[0];
  if (!ok) throw Object.assign(new Error(error.message), error);
  return data;
}
