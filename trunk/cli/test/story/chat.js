// A chat app with write rules, which uses the HTTP API. `story.messages` has its documents.

import assert from 'node:assert/strict';
import { eventually, file, run } from './commands.js';

const APP = 'org.example.chat';
const RULES = {
  messages: { author: 'uid', create: ['writers'], update: ['author'], delete: ['author'] },
};

export async function setRules(pod) {
  const rules = await file('rules', JSON.stringify(RULES));
  await run(pod, `space rules Family --app ${APP} --set`, rules);
}

export async function connectChat(pod) {
  const { address, token } = await run(pod, `app grant ${APP} --spaces Family`);
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  pod.member = (await run(pod, 'space show Family')).member;
  pod.chat = async (method, request) => {
    const body = JSON.stringify({ space: 'Family', ...request });
    const response = await fetch(`${address}/v1/${method}`, { method: 'POST', headers, body });
    const { data, error } = await response.json();
    if (error) throw new Error(`${method} on ${pod.name}: ${JSON.stringify(error)}`);
    return data;
  };
}

export async function sendMessage(story, pod, id, text) {
  const [path, fields] = [`messages/${id}`, { uid: pod.member, text }];
  await pod.chat('data.set', { path, fields });
  story.messages[path] = fields;
}

export async function checkChat(story, pod) {
  await eventually(`the chat on ${pod.name}`, async () => {
    const { documents } = await pod.chat('data.query', { collection: 'messages' });
    const messages = Object.fromEntries(documents.map((it) => [it.path, it.fields]));
    assert.deepEqual(messages, story.messages);
  });
  const [path] = Object.entries(story.messages).find(([, { uid }]) => uid !== pod.member);
  await assert.rejects(pod.chat('data.delete', { path }), /RZ-0504/);
}
