// Recurrences, time zones and edits of events.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { load } from './load.js';

const modules = ['schedule', 'edit', 'zones', 'birthdays', 'calendars', 'lanes', 'reminders'];
const calendar = await load(...modules.map((name) => `app/calendar/${name}.ts`));

const [BERLIN, NEW_YORK] = ['Europe/Berlin', 'America/New_York'];
const ms = (text) => Date.parse(`${text}Z`);
const time = (text) => ({ $timestamp: new Date(ms(text)).toISOString() });
const documents = (all) => all.map((fields, id) => ({ id, path: `events/${id}`, fields }));
const MARCH = [ms('2027-03-01T00:00'), ms('2027-04-01T00:00')];

/** Mondays at 10:00. New York changes its clocks on 14 March, and Berlin on 28 March. */
const WEEKLY = {
  uid: 'weekly',
  start: time('2027-03-08T09:00'),
  end: time('2027-03-08T10:00'),
  timeZone: BERLIN,
  recurrence: 'FREQ=WEEKLY;BYDAY=MO',
};

/** The days and times of the occurrences in March, for a viewer in `zone`. */
function shown(zone, ...all) {
  const result = calendar.occurrences(documents(all), MARCH, calendar.zoneNamed(zone));
  assert.deepEqual(result.unreadable, []);
  return result.found.map(({ from }) => new Date(from).toISOString().slice(8, 16)).join(' ');
}

const edit = (fields, typed) =>
  calendar.eventChanges(fields, { ...calendar.eventForm(fields, NEW_YORK), ...typed }, NEW_YORK);

test('all-day and floating events are the same in every zone', () => {
  const birthday = { start: time('1950-03-15T00:00'), allDay: true, recurrence: 'FREQ=YEARLY' };
  const ended = { start: time('2027-02-27T00:00'), end: time('2027-03-01T00:00'), allDay: true };
  const floating = { start: time('2027-03-31T23:30'), floating: true };
  for (const zone of [NEW_YORK, 'Pacific/Kiritimati', 'Asia/Kathmandu']) {
    assert.equal(shown(zone, birthday, ended, floating), '15T00:00 31T23:30');
  }
});

test('a series follows the clock of its own zone', () => {
  const sample = '../../documents/import/tests/spec/import/calendar/expected.json';
  const outlook = JSON.parse(readFileSync(new URL(sample, import.meta.url))).items[0].fields;
  for (const timeZone of [BERLIN, `/mozilla.org/20050126_1/${BERLIN}`, outlook.timeZone]) {
    const event = { ...WEEKLY, timeZone, vtimezone: outlook.vtimezone };
    assert.equal(shown(NEW_YORK, event), '08T04:00 15T05:00 22T05:00 29T04:00', timeZone);
  }
});

test('skipped and repeated times resolve as RFC 5545 says', () => {
  const instant = (wall) => calendar.toInstant(calendar.zoneNamed(NEW_YORK), ms(wall));
  assert.equal(instant('2007-03-11T02:30'), ms('2007-03-11T07:30'));
  assert.equal(instant('2007-11-04T01:30'), ms('2007-11-04T05:30'));
});

test('a series honours its end, exclusions and extra dates', () => {
  for (const end of ['COUNT=2', 'UNTIL=20270315', 'UNTIL=20270315T090000Z']) {
    const recurrence = `FREQ=WEEKLY;${end}`;
    assert.equal(shown(BERLIN, { ...WEEKLY, recurrence }), '08T10:00 15T10:00', end);
  }
  const icalendar = [
    `EXDATE;TZID="${NEW_YORK}":20270308T040000,20270315T050000`,
    'EXDATE;VALUE=DATE:20270329',
    'RDATE:20270302T120000Z',
  ].join('\n');
  assert.equal(shown(BERLIN, { ...WEEKLY, icalendar }), '02T13:00 22T10:00');
  const daily = { start: time('1980-01-01T08:00'), recurrence: 'FREQ=DAILY' };
  assert.equal(shown('UTC', daily).split(' ').length, 31);
});

test('an unusable rule is reported and hides no other event', () => {
  const rules = ['FREQ=SECONDLY', 'nonsense', 'FREQ=DAILY;INTERVAL=0'];
  const all = documents([WEEKLY, ...rules.map((recurrence) => ({ ...WEEKLY, recurrence }))]);
  const { found, unreadable } = calendar.occurrences(all, MARCH, calendar.UTC);
  assert.deepEqual(unreadable, all.slice(1));
  assert.equal(found.length, 4);
});

test('an edit changes only what was typed, and checks the times', () => {
  assert.deepEqual(edit(WEEKLY, { title: 'Choir' }), { title: 'Choir' });
  assert.throws(() => edit(WEEKLY, { endTime: '09:00' }), /ends before/);
  assert.throws(() => edit(WEEKLY, { startTime: '' }), /complete date/);
  const { end, recurrence } = edit(WEEKLY, { allDay: true, until: '2027-03-15' });
  assert.deepEqual(end, time('2027-03-09T00:00'));
  assert.equal(recurrence, 'FREQ=WEEKLY;BYDAY=MO;UNTIL=20270315');
});

test('a moved series stores the start that its exceptions refer to', () => {
  const icalendar = 'DTSTART:20270308T090000Z\nEXDATE:20270315T090000Z\nX-A:1\n';
  assert.equal(
    edit({ ...WEEKLY, icalendar }, { startTime: '10:30' }).icalendar,
    'DTSTART;TZID="Europe/Berlin":20270308T103000\nEXDATE:20270315T093000Z\nX-A:1\n',
  );
});

test('deleted and edited occurrences follow a series that moves', () => {
  const schedule = calendar.scheduleOf(WEEKLY);
  const series = { ...WEEKLY, ...calendar.withoutOccurrence(schedule, ms('2027-03-29T08:00')) };
  const one = calendar.detachedOccurrence({ fields: series }, schedule, ms('2027-03-15T09:00'));
  Object.assign(one, edit(one, { startTime: '07:00' }));
  const moved = (date) => {
    const changes = edit(series, { startDate: date, endDate: date, startTime: '10:30' });
    const [{ fields }] = calendar.followSeries(series, changes, documents([one]));
    return shown(BERLIN, { ...series, ...changes }, { ...one, ...fields });
  };
  assert.equal(shown(BERLIN, series, one), '08T10:00 15T07:00 22T10:00');
  assert.equal(moved('2027-03-09'), '09T10:30 15T07:00 23T10:30');
  assert.equal(moved('2027-03-01'), '01T10:30 08T10:30 15T07:00 22T10:30');
});

test('an all-day series matches its exceptions by their local date', () => {
  const series = { uid: 'bins', start: time('2027-03-04T00:00'), allDay: true };
  series.recurrence = 'FREQ=WEEKLY;COUNT=2';
  const notations = [
    [';VALUE=DATE:20270311', '11T00:00'],
    [`;TZID=${BERLIN}:20270311T000000`, '10T23:00'],
    [`;TZID=${NEW_YORK}:20270311T220000`, '12T03:00'],
    [';TZID=Pacific/Kiritimati:20270311T000000', '10T10:00'],
    [':20270311T180000', '11T18:00'],
    [':20270310T230000Z', '10T23:00'],
    [':20270311T120000Z', '11T12:00'],
  ];
  for (const [line, instant] of notations) {
    const moved = {
      ...{ uid: 'bins', start: time('2027-03-12T00:00'), allDay: true },
      ...{ recurrenceId: time(`2027-03-${instant}`), icalendar: `RECURRENCE-ID${line}\n` },
    };
    assert.equal(shown(NEW_YORK, series, moved), '04T00:00 12T00:00', line);
    assert.equal(shown(NEW_YORK, { ...series, icalendar: `EXDATE${line}\n` }), '04T00:00', line);
  }
});

test('a date alone names an occurrence of a timed series', () => {
  const moved = { uid: 'weekly', start: time('2027-03-16T09:00') };
  moved.recurrenceId = time('2027-03-15T00:00');
  moved.icalendar = 'RECURRENCE-ID;VALUE=DATE:20270315\n';
  assert.equal(shown(BERLIN, WEEKLY, moved), '08T10:00 16T10:00 22T10:00 29T10:00');
});

test('an event is in the calendar that DAV serves it from', async () => {
  const places = [{ shows: () => true }, { space: { id: 's', name: 'Family' }, shows: () => true }];
  const stored = [
    { id: 'w', fields: { name: 'Work', color: '#FF0000FF' } },
    { id: 'x', fields: { name: 'Odd', color: 'url(https://example.org)' } },
  ];
  const events = [
    { fields: {} },
    { fields: { calendar: 'Work', uid: 'a' } },
    { fields: { calendar: 'Old name', calendarId: 'w' } },
    { fields: { calendar: 'Changes', uid: 'a', recurrenceId: time('2027-03-15T09:00') } },
    { fields: { calendar: 'School' } },
    { fields: { calendar: 'Work' }, space: 's' },
    { fields: {}, space: 's' },
  ].map((event, id) => ({ ...event, id: String(id) }));
  const result = await calendar.arrange(places, stored, events);
  assert.deepEqual(
    result.events.map((event) => calendar.calendarLabel(event.calendar)),
    ['Personal', 'Work', 'Work', 'Work', 'School', 'Work (shared in Family)', 'Family (shared)'],
  );
  const colors = result.calendars.map(({ color }) => color);
  assert.equal(result.events[1].calendar.color, '#ff0000');
  assert.equal(new Set(colors).size, 6);
  for (const color of colors) assert.match(color, /^#[\da-f]{6}$/);
});

test('birthdays have an age if the year is known, and show once', () => {
  const people = { Leap: '2000-02-29', Kim: '--03-01', Apple: '1604-03-01', Unborn: '2030-03-01' };
  const all = [...Object.entries(people), ['Kim', '19900301'], ['Bad', '2001-02-29']];
  const contacts = all.map(([name, birthday]) => ({ fields: { name, birthday } }));
  const found = calendar.birthdays(contacts, [ms('2027-02-28T00:00'), MARCH[0]]);
  assert.deepEqual(
    found.map(({ at, event }) => `${new Date(at).getUTCDate()} ${event.fields.title}`),
    ['28 Leap’s birthday (27)', '1 Kim’s birthday (37)', '1 Apple’s birthday'],
  );
});

test('overlapping events share the width of their day', () => {
  const hours = [[-2, 1], [9, 12], [10, 11], [11, 13], [13, 13], [23.9, 26]];
  const found = hours.map(([from, to]) => ({ from: from * 3_600_000, to: to * 3_600_000 }));
  const text = ({ top, bottom, lane, lanes }) =>
    `${top / 3_600_000}-${bottom / 3_600_000} ${lane}/${lanes}`;
  assert.equal(
    calendar.inLanes(found, 0).map(text).join(', '),
    '0-1 0/1, 9-12 0/2, 10-11 1/2, 11-13 1/2, 13-13.5 0/1, 23.5-24 0/1',
  );
});

test('reminders are written only if they changed', () => {
  const event = { ...WEEKLY, reminders: [45] };
  assert.deepEqual(edit(event, { title: 'Choir' }), { title: 'Choir' });
  assert.deepEqual(edit(event, { reminders: [45, 0, 45] }), { reminders: [45, 0] });
  assert.deepEqual(edit(event, { reminders: [] }), { reminders: [] });
  assert.deepEqual(
    [0, 90, 120, 10_080, -5].map((minutes) => calendar.reminderText(minutes, false)),
    ['At the start', '90 minutes before', '2 hours before', '1 week before', '5 minutes after'],
  );
  assert.match(calendar.reminderText(900, true), /^1 day before, at 0?9:00/);
  assert.match(calendar.reminderText(-540, true), /^On the day, at 0?9:00/);
});

test('a reminder is due until its event ends', () => {
  const due = (now, fields) => {
    const all = documents([{ ...WEEKLY, reminders: [60, 10], ...fields }]);
    const { found } = calendar.occurrences(all, MARCH, calendar.UTC);
    const times = calendar.dueReminders(found, ms(`2027-03-15T${now}`));
    return times.map((it) => new Date(it.due).toISOString().slice(11, 16)).join();
  };
  const times = ['07:59', '08:00', '08:50', '09:59', '10:00'];
  assert.deepEqual(times.map((now) => due(now)), ['', '08:00', '08:50', '08:50', '']);
  assert.equal(due('09:00', { status: 'CANCELLED' }), '');
  assert.equal(due('09:10', { end: WEEKLY.start, reminders: [0] }), '09:00');
});

test('the alarms of an event without the field are its reminders', () => {
  const alarms = [
    'TRIGGER:-PT10M',
    'trigger;related=start:-P1DT2H',
    'TRIGGER:PT0S',
    'TRIGGER;VALUE=DURATION:PT9H',
    'TRIGGER:-PT600S',
    'TRIGGER;RELATED=END:-PT5M',
    'TRIGGER;VALUE=DATE-TIME:20270308T080000Z',
    'TRIGGER:-PT7M\nACTION:NONE',
  ];
  const icalendar = alarms.map((lines) => `BEGIN:VALARM\n${lines}\nEND:VALARM\n`).join('');
  assert.deepEqual(calendar.remindersOf({ ...WEEKLY, icalendar }), [10, 1560, 0, -540]);
  assert.deepEqual(edit({ ...WEEKLY, icalendar }, { reminders: [] }), { reminders: [] });
  // An earlier release removed the last alarm, and left the field.
  assert.deepEqual(calendar.remindersOf({ ...WEEKLY, icalendar: 'UID:weekly\n', reminders: [5] }), []);
});

test('exceptions that missed a move of their series follow it', () => {
  const moved = (recurrence, start, former, excluded) => ({
    ...{ uid: 'weekly', timeZone: BERLIN, recurrence, start: time(start) },
    ...{ formerStarts: [time(former)], icalendar: `EXDATE:${excluded}00Z\n` },
  });
  const [monday, tuesday] = ['2027-03-08T09:00', '2027-03-09T10:00'];
  const weekly = moved('FREQ=WEEKLY;BYDAY=TU', tuesday, monday, '20270329T0800');
  const one = { uid: 'weekly', start: time('2027-03-17T06:00') };
  one.recurrenceId = time('2027-03-15T09:00');
  assert.equal(shown(BERLIN, weekly, one), '09T11:00 17T07:00 23T11:00');
  const current = { ...weekly, icalendar: 'EXDATE:20270316T100000Z,20270324T090000Z\n' };
  assert.equal(shown(BERLIN, current), '09T11:00 23T11:00 30T11:00');
  const later = moved('FREQ=WEEKLY;COUNT=1', '2027-03-15T09:00', monday, '20270308T0900');
  assert.equal(shown(BERLIN, later), '15T10:00');
  const twice = moved('FREQ=WEEKLY;BYDAY=MO,TU;COUNT=3', tuesday, monday, '20270315T0900');
  assert.equal(shown(BERLIN, twice), '09T11:00 16T11:00');
  const monthly = moved('FREQ=MONTHLY', '2027-02-02T09:00', '2027-01-20T09:00', '20270220T0900');
  assert.equal(shown(BERLIN, monthly), '');
  assert.equal(shown(BERLIN, { ...monthly, formerStarts: [] }), '02T10:00');
});
