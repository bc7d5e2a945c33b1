// One case on both sides, step by step, until an answer differs.

import { difference } from './compare.mjs';
import { reword } from './conditions.mjs';
import { Inbox } from './inbox.mjs';
import { refusedQuery, refusedWrite } from './refusals.mjs';
import { restatingRemovals } from './removals.mjs';
import { number } from './values.mjs';

let apps = 0;

/** What both sides answer. `tally` counts steps and excuses. Nothing if they agree. */
export async function run(test, { pod, client, tally }) {
  // Documents of one app are not seen by another: each case finds an empty pod.
  apps += 1;
  const world = { app: `case-${apps}`, client, existing: new Set(), listeners: [], pod, tally };
  if (test.indexed) await buildIndexes(test, world);
  try {
    for (const [at, step] of test.steps.entries()) {
      for await (const [ours, theirs] of answers(step, world)) {
        const kind = difference(ours, theirs);
        if (kind) return { at, kind, ours, step, theirs };
      }
    }
    return undefined;
  } finally {
    for (const inbox of world.listeners.flat()) inbox.stop();
    client.forget();
  }
}

/** What both sides answer to a step, then what each listener heard since the step before. */
async function* answers(step, world) {
  if (step.listen) yield listen(step, world);
  else yield (step.write ? write : ask)(step, world);
  for (const [ours, theirs] of world.listeners) {
    const expected = await theirs.take(false);
    for (const { changes = [] } of expected.snapshots) {
      world.tally.count('snapshots after writes');
      for (const { type } of changes) world.tally.count(`documents heard as ${type}`);
    }
    yield [await ours.take(expected.snapshots.length > 0), expected];
  }
}

/** Begins to listen on both sides, and answers with the first snapshots. */
async function listen({ listen: target }, { app, client, listeners, pod, tally }) {
  const inboxes = [];
  const first = (begin) => {
    inboxes.push(new Inbox(begin));
    return inboxes.at(-1).take(true);
  };
  const ours = await answer(() => first((...told) => pod.listen(app, target, ...told)));
  const asked = () => (target.path ? target : forClient(target, tally));
  const restating = (hear) => (target.limit ? restatingRemovals(hear, (name) => tally.excuse(name)) : hear);
  const theirs = await answer(() => first((hear, fail) => client.listen(asked(), restating(hear), fail)));
  tally.count('listeners', theirs.refused);
  if (ours.refused || theirs.refused) for (const inbox of inboxes) inbox.stop();
  else listeners.push(inboxes);
  return [ours, theirs];
}

/** Asking makes the pod build the indexes; of no documents they are complete at once. */
async function buildIndexes({ steps }, { app, pod }) {
  const questions = steps.filter((step) => step.query ?? step.aggregate);
  await Promise.all(questions.map((step) => answer(() => askPod(step, { app, pod }))));
}

async function write({ write: operations }, { app, client, existing, pod, tally }) {
  const rule = refusedWrite(operations, existing);
  if (rule) tally.excuse(rule);
  const excuse = (name) => tally.excuse(name);
  const theirs = rule ? { refused: rule } : await answer(() => client.write(operations, excuse));
  const ours = await answer(() => pod.call('data.batch', { app, ops: operations }));
  tally.count('writes', theirs.refused);
  if (!theirs.refused) {
    for (const { op, path } of operations) existing[op === 'delete' ? 'delete' : 'add'](path);
  }
  return [ours, theirs].map(({ refused }) => ({ documents: [], refused }));
}

async function ask(step, { app, client, pod, tally }) {
  const ours = await answer(() => askPod(step, { app, pod }));
  const theirs = await answer(() => askClient(step, { client, tally }));
  tally.count('queries', theirs.refused);
  if (ours.index) tally.count('answered by an index');
  if (ours.documents?.length > 0) tally.count('with results');
  return [ours, theirs];
}

async function askPod({ query, aggregate }, { app, pod }) {
  if (aggregate) {
    return { numbers: (await pod.call('data.aggregate', { app, ...aggregate })).values };
  }
  const { documents, explain } = await pod.call('data.query', { app, explain: true, ...query });
  const found = documents.map(({ path, fields }) => ({ path, fields }));
  return { documents: found, index: explain.index };
}

async function askClient({ query, aggregate }, { client, tally }) {
  const documents = await client.query(forClient(query ?? aggregate, tally));
  return aggregate ? { numbers: numbersOf(documents, aggregate.numbers) } : { documents };
}

/** A query as the client must be asked it; throws if the service would refuse it. */
function forClient(selection, tally) {
  const rule = refusedQuery(selection);
  if (rule) tally.excuse(rule);
  if (rule) throw new Error(rule);
  return { ...selection, where: reword(selection.where, (name) => tally.excuse(name)) };
}

/** What a side answers, or why it refuses. A side that breaks does neither. */
async function answer(of) {
  try {
    return (await of()) ?? {};
  } catch (error) {
    const isBroken = error instanceof TypeError || error.syscall || error.code === 'internal';
    if (isBroken) throw error;
    return { refused: error.message };
  }
}

/** Only the service adds up: here it is done over the documents that the client found. */
function numbersOf(documents, asked) {
  const fields = asked.map((one) => one.sum ?? one.average);
  const rows = documents
    .map((document) => fields.map((field) => (field ? valueAt(document.fields, field) : null)))
    .filter((row) => !row.includes(undefined));
  return asked.map((one, column) => {
    if (one === 'count') return rows.length;
    const numbers = rows.map((row) => toNumber(row[column])).filter((value) => value !== undefined);
    const sum = numbers.reduce((total, value) => total + value, 0);
    if (one.sum) return number(sum);
    return numbers.length > 0 ? number(sum / numbers.length) : null;
  });
}

function valueAt(fields, path) {
  return path.split('.').reduce((value, name) => value?.[name], fields);
}

function toNumber(value) {
  if (typeof value === 'number') return value;
  return value?.$double === undefined ? undefined : Number(value.$double);
}
