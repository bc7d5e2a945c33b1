// `rhizome mcp`, driven by the official MCP client.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { PROGRAM, TIMEOUT_MS, folderWith, until } from './pod.js';

export class Assistant {
  client = new Client({ name: 'test', version: '1' });

  static async start(t, pod, name, ...flags) {
    const assistant = Object.assign(new Assistant(), { pod });
    const args = ['mcp', '--app', name, '--no-start', '--dir', pod.dir, ...flags];
    t.after(() => assistant.client.close());
    await assistant.client.connect(new StdioClientTransport({ command: PROGRAM, args }));
    return assistant;
  }

  /** Starts one with a token from `rhizome app grant`. */
  static async granted(t, pod, name, ...access) {
    const { token } = await pod.run('app', 'grant', name, ...access);
    const file = join(await folderWith('secret', { token }), 'token');
    return Assistant.start(t, pod, name, '--token-file', file);
  }

  async attempt(name, args = {}) {
    const options = { timeout: TIMEOUT_MS };
    const result = await this.client.callTool({ name, arguments: args }, undefined, options);
    const [{ text }] = result.content;
    assert.ok(Buffer.byteLength(text) <= 64 * 1024, `${name} exceeds a page`);
    assert.doesNotMatch(text, /rz_app_|__blob__/, 'tokens and keys stay on this computer');
    return { text, isError: result.isError };
  }

  async call(name, args) {
    const { text, isError } = await this.attempt(name, args);
    assert.ok(!isError, `${name}: ${text}`);
    return JSON.parse(text);
  }

  async refused(name, args, pattern) {
    const { text, isError } = await this.attempt(name, args);
    assert.ok(isError, `${name}: ${text}`);
    assert.match(text, pattern);
  }

  async pages(name, args) {
    const page = await this.call(name, args);
    const { next_offset: offset, next_after: after } = page;
    return offset || after ? [page, ...(await this.pages(name, { ...args, offset, after }))] : [page];
  }

  /** Requests access, enters the code, and lets `decide` use the consent page. */
  async ask(page, request, decide) {
    const { code } = await this.call('request_access', request);
    const file = join(await folderWith('secret', { code }), 'code');
    const { apps } = await this.pod.run('app', 'connect', '--code-file', file);
    await page.goto('about:blank');
    await page.goto(apps[0].page);
    await page.getByText('its provider receives everything that it reads').waitFor();
    await decide();
    await until('the assistant has the decision', async () => {
      const { text, isError } = await this.attempt('list_collections');
      return isError ? text.includes('last request failed') : !text.includes('waiting for');
    });
  }
}
