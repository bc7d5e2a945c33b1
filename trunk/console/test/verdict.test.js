// The headline of the home screen.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyState } from '../app/model/devices.js';
import { present } from '../app/model/safety.js';
import { spaceWarning } from '../phone/status.js';

const shown = (level, cause) => present({ safety: { level, cause, sentence: 'Why.' } });

test('the headline has the level and the sentence of the verdict', () => {
  assert.deepEqual(shown('safe', 'confirmed'), {
    tone: 'good',
    label: 'All changes confirmed',
    title: 'Your data is safe',
    detail: 'Why.',
  });
  const { tone, label } = shown('waiting', 'history');
  assert.deepEqual([tone, label], ['warn', 'Copying history']);
  assert.equal(shown('alarm', 'lost').tone, 'bad');
});

test('an unknown cause keeps its level, and a missing verdict is not green', () => {
  const { tone, title } = shown('alarm', 'of-later');
  assert.deepEqual([tone, title], ['bad', 'Needs attention']);
  assert.equal(present({}).tone, 'plain');
});

test('the sentence does not repeat the title, and names keep their case', () => {
  const sentence = 'Needs attention: cloud is out of storage space.';
  const { title, detail } = present({ safety: { level: 'alarm', cause: 'attention', sentence } });
  assert.deepEqual([title, detail], ['Needs attention', 'cloud is out of storage space.']);
});

test('a phone is up to date without the files, and a laptop is not', () => {
  const device = { behind: 0, attachments_behind: 151 };
  assert.deepEqual(copyState({ ...device, kind: 'browser' }), ['Up to date', 'good']);
  assert.deepEqual(copyState({ ...device, kind: 'laptop' }), ['151 files behind', 'warn']);
  assert.deepEqual(copyState({ kind: 'browser', behind: 2 }), ['2 changes behind', 'warn']);
});

test('a device that needs an update is not shown as up to date', () => {
  assert.deepEqual(copyState({ holds_all: true, needs_update: true }), ['Needs an update', 'bad']);
});

test('a phone that syncs through the cloud peer shows when it last did', () => {
  const phone = (heard) => copyState({ kind: 'browser', heard_of: heard });
  assert.deepEqual(phone({ connected: true, at_ms: 1 }), ['Last synced just now', 'good']);
  assert.deepEqual(phone({ connected: false, at_ms: Date.now() - 9e6 }), ['Last synced 2 hours ago', 'plain']);
  assert.deepEqual(phone(undefined), ['Not synced yet', 'plain']);
});

test('the phone names the peer of a space that needs an update', () => {
  const sync = { connected: true, outdatedPeers: ['Ben’s device'] };
  assert.equal(spaceWarning({ name: 'Trip', sync }), 'In space Trip, Ben’s device needs an update to sync again.');
});
