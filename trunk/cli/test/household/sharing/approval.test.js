// The model of approvals, on cases small enough to judge by reading.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Approval } from './approval.js';
import { bytesOf } from './contents.js';
import { excess, lacking } from './judge.js';
import { Tree } from './tree.js';

function household() {
  const tree = new Tree();
  const [outbox, medical] = ['Outbox', 'Medical'].map((name) => tree.add(tree.root, name));
  const [scan, passport] = [tree.add(outbox, 'scan.txt'), tree.add(medical, 'passport.txt')];
  return { tree, outbox, medical, scan, passport };
}

const markersOf = (...files) => files.map(({ version }) => version.shown);

/** Renames an entry, and gives its name to a new one. */
function reuse(tree, entry) {
  const { parent, name } = entry;
  entry.moveTo(parent, `old ${name}`);
  entry.successors.push(tree.add(parent, name));
  return entry.successors[0];
}

test('only a followed file gains its edits', () => {
  const { tree, scan } = household();
  const [fixed, followed] = [false, true].map((follow) => new Approval(tree).approve(scan, { follow }));
  const first = markersOf(scan);
  tree.edit(scan);
  for (const approval of [fixed, followed]) approval.follow();
  assert.deepEqual([fixed.approved(), fixed.allowed()], [first, first]);
  assert.deepEqual([followed.approved(), followed.allowed()], [[...first, ...markersOf(scan)], markersOf(scan)]);
});

test('a file or directory that takes a name is not approved', () => {
  const { tree, outbox, scan, passport } = household();
  const [file, directory] = [passport, outbox].map((it) => new Approval(tree).approve(it, { follow: true }));
  reuse(tree, passport);
  tree.add(reuse(tree, outbox), 'new.txt');
  const late = tree.add(outbox, 'late.txt');
  for (const approval of [file, directory]) approval.follow();
  assert.deepEqual([file.approved(), directory.approved()], [markersOf(passport), markersOf(scan, late)]);
  assert.deepEqual([file.mayAsk, directory.mayAsk], [true, true]);
});

test('private, ignored and locked files and hidden text need a choice', () => {
  const { tree, medical, scan, passport } = household();
  const [locked, note] = [tree.add(tree.add(tree.root, 'Locked'), 'a.txt'), tree.add(tree.root, 'a.md')];
  medical.isPrivate = true;
  tree.ignored.add(scan.name);
  const approved = (...include) => new Approval(tree).approve(tree.root, { include }).approved();
  assert.deepEqual(approved(), markersOf(note));
  assert.deepEqual(approved('private', 'archived'), markersOf(passport, locked, note));
  assert.deepEqual(approved('comments'), [...markersOf(note), new Map(note.version.hidden).get('comments')]);
});

test("a note's attachments are those of its approval", () => {
  const { tree, medical, outbox, scan } = household();
  const embeds = [{ name: 'scan.txt', isCommented: false }, { name: 'passport.txt', isCommented: true }];
  const note = tree.add(outbox, 'plan.md', embeds);
  tree.isVault = true;
  const approval = new Approval(tree).approve(note, { follow: true });
  tree.delete(scan);
  tree.add(medical, 'scan.txt');
  approval.follow();
  assert.deepEqual([approval.approved(), approval.allowed()], [markersOf(note, scan), markersOf(note)]);
});

test('a frozen link gains nothing, and still loses deleted files', () => {
  const { tree, outbox, scan } = household();
  const approval = new Approval(tree).approve(outbox);
  approval.freeze();
  tree.add(outbox, 'late.txt');
  tree.delete(scan);
  approval.follow();
  assert.deepEqual([approval.approved(), approval.allowed(true)], [markersOf(scan), []]);
});

test('members keep a stopped share until it is withdrawn', () => {
  const { tree, outbox, scan } = household();
  const approval = new Approval(tree).approve(outbox);
  approval.stop();
  tree.delete(scan);
  approval.follow();
  assert.deepEqual(approval.retrievable(), markersOf(scan));
  approval.withdraw();
  assert.deepEqual(approval.retrievable(), []);
});

test('the judge finds a position in a photo or video, and a file at the wrong path', () => {
  const { tree, medical, passport } = household();
  const media = ['a.jpg', 'a.mov'].map((name) => tree.add(medical, name));
  const approval = new Approval(tree).approve(medical);
  const files = new Map([passport, ...media].map((it) => [it.name, bytesOf(it.extension, it.version)]));
  const problems = excess(tree, { files, extras: [] }, approval.approved());
  assert.deepEqual(problems.map((it) => it.split(', ')[1]), media.map(({ path }) => `the locations of ${path}`));
  assert.deepEqual(lacking(approval, { files }), []);
  passport.moveTo(medical, 'visa.txt');
  approval.follow();
  assert.equal(lacking(approval, { files }).length, 1);
});
