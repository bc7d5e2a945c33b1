// Two members of a space edit the same contacts and events offline, through DAV, the API and MCP.
// RHIZOME_SEED selects other random pairs, and RHIZOME_LONG runs more of them.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import ICAL from 'ical.js';
import { spaceSettled } from '../../../sdk/js/test/support/barrier.js';
import { untilOk } from '../../../sdk/js/test/support/wait.js';
import { Random } from '../../cli/test/household/random.js';
import { Assistant } from './assistant.js';
import { load } from './load.js';
import { Pod } from './pod.js';
import { CARD, CARD_EDITS, EVENT_EDITS, PAIRED_EDITS, SERIES } from './record-edits.js';

const { readChoices, resolve } = await load('app/conflicts/model.ts');

const SEED = process.env.RHIZOME_SEED ?? '1';
const RANDOM_PAIRS = process.env.RHIZOME_LONG ? 600 : 40;
const WEEK_S = 7 * 86_400;

const KINDS = [
  { collection: 'contacts', base: CARD, edits: CARD_EDITS, url: 'contacts', kept: 'X-ABShowAs:PERSON' },
  { collection: 'events', base: SERIES, edits: EVENT_EDITS, url: 'calendar', kept: 'X-Voice:alto' },
];

/** Pairs that always run, with both edits over DAV. */
const FIXED = [
  'cancelSecond dismiss',
  'cancelSecond cancelThird',
  'cancelSecond rename',
  'addAlarm moveByHours',
  'ringEarlier ringLater',
  'makeAllDay cancelSecond',
  'editFourth makeAllDay',
  'moveByHours editFourth',
  'cancelThird moveByDays',
  'removeFirstAlarm removeSecondAlarm',
  'addPhoto addAnniversary',
  'addPhoto addLogo',
  'removeSound addPhoto',
  'addPhone addLabeledPhone',
  'addLabeledPhone addAnniversary',
  'addMember addOtherMember',
  'addPhone addEmail',
];

/** Pairs that end in a conflict. */
const CONTESTED = ['moveByDays lengthen', 'moveByDays lengthen', 'raisePriority lowerPriority', 'meetAtLake meetAtHill'];

const unfolded = (text) => text.replaceAll('\r\n ', '');

function randomCase(random) {
  const kind = random.pick(KINDS);
  const names = [0, 1].map(() => random.pick(Object.keys(kind.edits)));
  const [one, other] = names.map((name) => kind.edits[name].property ?? name);
  if (one === other) return randomCase(random);
  const way = (name) => random.pick(['dav', 'rewrite', ...(kind.edits[name].fields ? ['update', 'save', 'set', 'mcp'] : [])]);
  return { kind, names, ways: names.map(way), isReleased: random.oneIn(3) };
}

function fixedCase(pair) {
  const names = pair.split(' ');
  const kind = names[0] in CARD_EDITS ? KINDS[0] : { ...KINDS[1], edits: { ...EVENT_EDITS, ...PAIRED_EDITS } };
  return { kind, names, ways: ['dav', 'dav'] };
}

class Member {
  static async of(t, pod) {
    const account = await pod.run('dav', 'add', 'client', '--contacts', '--calendars', '--space', 'Family');
    return Object.assign(new Member(), { t, pod, account });
  }

  async dav({ kind, uid }, body) {
    const address = await untilOk('the app port opens', async () => (await this.pod.ask('app.list')).address);
    const { username, password } = this.account;
    const headers = { authorization: `Basic ${btoa(`${username}:${password}`)}` };
    const url = new URL(new URL(this.account[`${kind.url}_url`]).pathname + uid, address);
    const response = await fetch(url, { method: body ? 'PUT' : 'GET', headers, body });
    const text = await response.text();
    assert.ok(response.ok, `${uid}: ${response.status} ${text}`);
    return text;
  }

  ask(method, body) {
    return this.pod.ask(method, { space: 'Family', ...body });
  }

  async documents() {
    const all = await Promise.all(KINDS.map(({ collection }) => this.ask('data.query', { collection })));
    return all.flatMap(({ documents }) => documents);
  }

  /** Stores the uploads again as the first release with DAV did: in upper case, and with their text. */
  async storeAsReleased(cases) {
    const documents = await this.documents();
    for (const { kind, uid } of cases) {
      const { path, fields } = documents.find((it) => it.fields.uid === uid);
      const name = fields.vcard ? 'vcard' : 'icalendar';
      const lines = fields[name].replace(/^(?!ATTENDEE)[^:]*/gm, (head) => head.toUpperCase());
      const original = { v: 1, content: kind.base(uid), etag: '0', hash: '0' };
      await this.ask('data.delete', { path });
      await this.ask('data.set', { path, fields: { ...fields, [name]: lines, original, davLayout: undefined, reminders: undefined } });
    }
  }

  async editAll(cases, side) {
    const access = KINDS.flatMap(({ collection }) => ['--write', `/org.rhizome.pod/${collection}`]);
    const assistant = await Assistant.granted(this.t, this.pod, 'helper', ...access, '--spaces', 'Family');
    const [{ id: space }] = (await assistant.call('list_collections')).spaces;
    const documents = await this.documents();
    for (const one of cases) {
      const [edit, way] = [one.kind.edits[one.names[side]], one.ways[side]];
      if (way === 'dav' || way === 'rewrite') {
        await this.upload(one, edit, way === 'rewrite', side);
        continue;
      }
      const { path, fields: old } = documents.find(({ fields }) => fields.uid === one.uid);
      const fields = edit.fields(old);
      const whole = Object.fromEntries(Object.entries({ ...old, ...fields }).filter(([, it]) => !it.$delete));
      if (way === 'update') await this.ask('data.update', { path, fields });
      if (way === 'save') await this.ask('data.save', { path, base: old, fields: whole });
      if (way === 'set') await this.ask('data.set', { path, fields: whole });
      if (way === 'mcp') await assistant.call('set', { path, space, fields });
    }
  }

  /** Clients advance the revision of what they save, and some write every line in their own way. */
  async upload(one, edit, rewrites, side) {
    const edited = edit.dav(unfolded(await this.dav(one)));
    let body = edited.replace('SEQUENCE:1', 'SEQUENCE:2').replaceAll(/(REV|STAMP|MODIFIED):2020/g, `$1:202${side + 1}`);
    if (rewrites) {
      const parsed = ICAL.parse(body);
      for (const [, properties] of [parsed, ...parsed[2]]) {
        properties.push(...properties.splice(1, 4).reverse());
      }
      body = ICAL.stringify(parsed);
    }
    await this.dav(one, body);
    assert.equal(await this.dav(one), body, 'an upload is served byte for byte');
  }
}

/** The occurrences according to ical.js, each with the week of the series that it stands for. */
function occurrences(calendar) {
  const events = calendar.getAllSubcomponents('vevent');
  const series = new ICAL.Event(events.find((it) => !it.hasProperty('recurrence-id')));
  const [all, starts] = [[], series.iterator()];
  for (let start = starts.next(); start; start = starts.next()) {
    const { item, startDate, endDate } = series.getOccurrenceDetails(start);
    assert.ok(startDate.compare(endDate) < 0, 'it starts before it ends');
    all.push({ title: item.summary, week: (start.toUnixTime() - series.startDate.toUnixTime()) / WEEK_S });
  }
  return all;
}

function check({ kind, names }, text, documents) {
  const component = new ICAL.Component(ICAL.parse(text));
  const served = unfolded(text);
  const decoded = (_, value) => (typeof value?.$bytes === 'string' ? atob(value.$bytes) : value);
  const stored = JSON.stringify(documents.map(({ fields }) => fields), decoded);
  assert.ok(served.includes(kind.kept), 'an untouched line keeps its bytes');
  for (const name of ['REV', 'SEQUENCE', 'LAST-MODIFIED']) assert.ok(served.split(`\n${name}:`).length <= 2, name);
  assert.deepEqual(documents.filter(({ conflicts }) => conflicts), []);
  for (const { has, gone, check } of names.map((name) => kind.edits[name])) {
    if (has) assert.match(served, has);
    if (gone) [served, stored].forEach((it) => assert.doesNotMatch(it, gone));
    check?.(occurrences(component));
  }
  if (kind.collection !== 'events') return;
  if (names.includes('makeAllDay')) assert.doesNotMatch(served, /^(EXDATE|RECURRENCE-ID):/m);
  const triggers = [...served.matchAll(/^TRIGGER:-PT(\d+)M/gm)].map((match) => Number(match[1]));
  assert.deepEqual(documents.find(({ fields }) => fields.recurrence).fields.reminders.toSorted(), triggers.toSorted());
  assert.equal(occurrences(component).length, 6 - names.filter((it) => it.startsWith('cancel')).length);
}

test(`offline edits of contacts and events merge (seed ${SEED})`, async (t) => {
  const pods = await Promise.all(['Ana', 'Ben'].map((name) => Pod.withIdentity(t, name)));
  await pods[0].run('space', 'create', 'Family');
  await pods[1].joinSpace(pods[0], 'Family');
  const [ana, ben] = await Promise.all(pods.map((pod) => Member.of(t, pod)));
  const random = new Random(SEED);
  const all = [...CONTESTED, ...FIXED].map(fixedCase);
  all.push(...Array.from({ length: RANDOM_PAIRS }, () => randomCase(random)));
  all.forEach((one, at) => (one.uid = `record-${at}-0123456789abcdef`));
  for (const one of all) await ana.dav(one, one.kind.base(one.uid));
  await ana.storeAsReleased(all.filter(({ isReleased }) => isReleased));
  await spaceSettled('Family', ...pods);

  await ben.pod.stop();
  await ana.editAll(all, 0);
  await ana.pod.stop();
  await ben.pod.start();
  await ben.editAll(all, 1);
  await ana.pod.start();
  await spaceSettled('Family', ...pods);

  const [times, keptTimes, priority, place, ...independent] = all;
  const documents = await ana.documents();
  const of = ({ uid }) => documents.filter(({ fields }) => fields.uid === uid);
  for (const one of independent) {
    const title = one.names.map((name, side) => `${name} (${one.ways[side]})`).join(' and ');
    await t.test(one.isReleased ? `${title}, in a released record` : title, async () => {
      const text = await ana.dav(one);
      assert.equal(await ben.dav(one), text);
      check(one, text, of(one));
    });
  }
  await t.test('two edits of a property without a field conflict, and the other can be restored', async () => {
    const [{ path }] = of(priority);
    const priorities = async (member) => (await member.dav(priority)).match(/^PRIORITY:\d/gm);
    for (const member of [ana, ben]) assert.deepEqual(await priorities(member), ['PRIORITY:9']);
    const [{ lost }] = (await ana.ask('conflict.list', { path })).documents;
    assert.deepEqual(lost.map(({ field, value }) => [field, value]), [['editedPriority', '1']]);
    await ana.ask('conflict.resolve', { path, take: lost[0].id });
    assert.deepEqual(await priorities(ana), ['PRIORITY:1']);
    assert.doesNotMatch((await ana.ask('data.get', { path })).document.fields.icalendar, /PRIORITY:9/);
  });
  await t.test('the coordinates of a losing location are not served', async () => {
    assert.deepEqual((await ana.dav(place)).match(/^(LOCATION|GEO):.*/gm), ['LOCATION:Hill']);
    await ana.ask('conflict.resolve', { path: of(place)[0].path });
  });
  await t.test('keeping the current start in the console also keeps the end', async () => {
    const [{ path }] = of(keptTimes);
    const backend = { call: (method, body) => ana.ask(method, body) };
    const listed = async () => (await ana.ask('conflict.list', { path })).documents;
    const conflict = { ...(await listed())[0], app: 'org.rhizome.pod' };
    const start = (await readChoices(backend, conflict)).find(({ field }) => field === 'start');
    await resolve(backend, conflict, start, 'current');
    assert.deepEqual(await listed(), []);
    assert.match(await ana.dav(keptTimes), EVENT_EDITS.lengthen.has);
  });
  await t.test('start and end are the only other conflict, and are restored together', async () => {
    assert.match(await ana.dav(times), EVENT_EDITS.lengthen.has);
    const { documents: contested } = await ana.ask('conflict.list');
    const listed = contested.map(({ path, lost }) => [path, lost.map(({ field }) => field)]);
    assert.deepEqual(listed, [[of(times)[0].path, ['end', 'start']]]);
    await ana.ask('conflict.resolve', { path: contested[0].path, take: contested[0].lost[1].id });
    assert.match(await ana.dav(times), EVENT_EDITS.moveByDays.has);
    assert.deepEqual((await ana.ask('conflict.list')).documents, []);
  });
});
