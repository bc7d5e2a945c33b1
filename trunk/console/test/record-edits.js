// Edits of a contact and an event, each as a DAV client makes it and as a change of fields.

import assert from 'node:assert/strict';

const DELETE = { $delete: true };
const time = (day, hour) => ({ $timestamp: `2027-01-${day}T${hour}:00:00Z` });
const base64 = (text) => btoa(text.repeat(40));

/** `|` separates lines. */
const crlf = (text) => text.replaceAll('|', '\r\n');
const alarm = (trigger) => `BEGIN:VALARM|UID:a${parseInt(trigger.slice(3))}|ACTION:DISPLAY|DESCRIPTION:Ring|TRIGGER:${trigger}|END:VALARM|`;

export const CARD = (uid) =>
  crlf(
    `BEGIN:VCARD|VERSION:3.0|UID:${uid}|FN:Kim Lee|N:Lee;Kim;;;|REV:2020-01-01T00:00:00Z|` +
      'TEL;type=CELL:+49 1111|TEL;type=HOME:+49 2222|item1.EMAIL:old@example.org|item1.X-ABLabel:Club|' +
      'NOTE:Likes oolong|TITLE:Baker|CATEGORIES:choir,tennis|X-ABShowAs:PERSON|X-PET:Hamster|' +
      `SOUND;ENCODING=b:${base64('tune')}|KEY;ENCODING=b:${base64('padlock')}|` +
      'X-ADDRESSBOOKSERVER-KIND:group|X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:founder|END:VCARD|',
  );

export const SERIES = (uid) =>
  crlf(
    `BEGIN:VCALENDAR|VERSION:2.0|PRODID:-//Test//EN|BEGIN:VEVENT|UID:${uid}|DTSTAMP:20200101T000000Z|` +
      'SEQUENCE:1|LAST-MODIFIED:20200101T000000Z|SUMMARY:Rehearsal|DTSTART:20270104T090000Z|' +
      'DTEND:20270104T100000Z|RRULE:FREQ=WEEKLY;COUNT=6|LOCATION:Old barn|GEO:11.5;22.5|' +
      'DESCRIPTION:Bring scores|ATTENDEE;CN=Al;PARTSTAT=NEEDS-ACTION:mailto:al@example.org|' +
      `ATTENDEE;CN=Bo:mailto:bo@example.org|X-Voice:alto|${alarm('-PT15M')}${alarm('-PT45M')}` +
      'END:VEVENT|END:VCALENDAR|',
  );

const replace = (from, to) => (text) => {
  assert.match(text, from);
  return text.replace(from, crlf(to));
};
const add = (lines) => replace(/^UID:.*\r\n/m, `$&${lines}|`);
const remove = (pattern) => replace(new RegExp(`^.*(${pattern}).*\r\n`, 'gim'), '');
const append = (name, item) => (fields) => ({ [name]: [...(fields[name] ?? []), item] });
const drop = (name, part) => (fields) => ({
  [name]: fields[name].filter((item) => !JSON.stringify(item).includes(part)),
});

/** Matches an entry whose group has this label and no other. */
const labeled = (entry, label) =>
  new RegExp(`^(?=[^]*\\n(item\\d+)\\.${entry})(?=[^]*\\n\\1\\.X-ABLabel:${label})(?![^]*\\n\\1\\.X-ABLabel:(?!${label}))`, 'i');

// Edits with the same `property` are not paired. `has` must be served afterwards. `gone` must be
// neither served nor stored. An edit without `fields` is possible only over DAV.
export const CARD_EDITS = {
  addPhone: { dav: add('TEL:+49 3333'), fields: append('phones', { value: '+49 3333' }), has: /^TEL:\+49 3333/m },
  addLabeledPhone: {
    dav: add('item2.TEL:+49 4444|item2.X-ABLabel:Boat'),
    fields: append('phones', { value: '+49 4444', label: 'Boat' }),
    has: labeled('TEL:\\+49 4444', 'Boat'),
  },
  removePhone: { dav: remove('49 1111'), fields: drop('phones', '1111'), gone: /49 1111/ },
  changePhone: {
    dav: replace(/49 2222/, '49 5555'),
    fields: ({ phones }) => ({ phones: phones.map((it) => ({ ...it, value: it.value.replace('2222', '5555') })) }),
    has: /^TEL;type=HOME:\+49 5555/im,
    gone: /49 2222/,
  },
  removeEmail: { dav: remove('item1\\.'), fields: drop('emails', 'old@'), gone: /old@example|Club/ },
  addEmail: { dav: add('EMAIL:new@example.org'), fields: append('emails', { value: 'new@example.org' }), has: /:new@/ },
  clearNote: { dav: remove('NOTE'), fields: () => ({ note: DELETE }), gone: /oolong/ },
  changeTitle: { dav: replace(/Baker/, 'Pilot'), fields: () => ({ jobTitle: 'Pilot' }), has: /^TITLE:Pilot/m, gone: /Baker/ },
  addTag: { dav: replace(/tennis/, 'tennis,chess'), fields: append('tags', 'chess'), has: /^CATEGORIES:.*chess/m },
  removeTag: { dav: replace(/choir,/, ''), fields: drop('tags', 'choir'), gone: /choir/ },
  addMember: { dav: add('X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:ann'), fields: append('members', 'ann'), has: /uuid:ann/ },
  addOtherMember: { dav: add('X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:bob'), fields: append('members', 'bob'), has: /uuid:bob/ },
  removeMember: { dav: remove('founder'), fields: drop('members', 'founder'), gone: /founder/ },
  addPhoto: { dav: add(`PHOTO;ENCODING=b;TYPE=JPEG:${base64('face')}`), has: new RegExp(`JPEG:${base64('face')}`) },
  addLogo: { dav: add(`LOGO;ENCODING=b;TYPE=PNG:${base64('emblem')}`), has: new RegExp(`PNG:${base64('emblem')}`) },
  removeSound: { dav: remove('SOUND'), gone: new RegExp(base64('tune')), has: new RegExp(`^KEY.*${base64('padlock')}`, 'm') },
  addAnniversary: {
    dav: add('item2.X-ABDATE:2010-06-05|item2.X-ABLabel:Wedding'),
    has: labeled('X-ABDATE:2010-06-05', 'Wedding'),
  },
  removePet: { dav: remove('X-PET'), gone: /Hamster/ },
};

const lines = (text) => ({ icalendar }) => ({ icalendar: `${text}\n${icalendar}` });
const cancel = (day) => {
  const line = `EXDATE:202701${day}T090000Z`;
  return { dav: add(line), fields: lines(line), check: (all) => assert.ok(!all.some((it) => it.week === (day - 4) / 7)) };
};
const withoutAlarm = (minutes) => ({
  dav: replace(new RegExp(`BEGIN:VALARM\r\n(?:(?!END:).*\r\n)*?TRIGGER:-PT${minutes}M[^]*?END:VALARM\r\n`), ''),
  fields: () => ({ reminders: [15, 45].filter((it) => it !== minutes) }),
  gone: new RegExp(`PT${minutes}M`),
});
const move = (day, from, to) => ({
  property: 'time',
  dav: replace(/DTSTART:.*\r\nDTEND:.*/, `DTSTART:202701${day}T${from}0000Z|DTEND:202701${day}T${to}0000Z`),
  fields: () => ({ start: time(day, from), end: time(day, to) }),
  has: new RegExp(`DTSTART:202701${day}T${from}0000Z[^]*DTEND:202701${day}T${to}|DTEND:202701${day}T${to}[^]*DTSTART:202701${day}T${from}`),
});

export const EVENT_EDITS = {
  rename: { dav: replace(/Rehearsal/, 'Concert'), fields: () => ({ title: 'Concert' }), has: /SUMMARY:Concert/, gone: /Rehearsal/ },
  relocate: {
    dav: (text) => remove('GEO')(replace(/Old barn/, 'Town hall')(text)),
    fields: () => ({ location: 'Town hall' }),
    has: /LOCATION:Town hall/,
    gone: /Old barn|11\.5;22/,
  },
  clearDescription: { dav: remove('Bring scores'), fields: () => ({ description: DELETE }), gone: /Bring scores/ },
  moveByHours: move('04', '11', '12'),
  moveByDays: move('07', '09', '10'),
  lengthen: move('04', '09', '13'),
  cancelSecond: cancel('11'),
  cancelThird: cancel('18'),
  editFourth: {
    dav: (text) =>
      replace(
        /END:VCALENDAR/,
        `BEGIN:VEVENT|${/^UID:.*/m.exec(text)[0]}|DTSTAMP:20200101T000000Z|RECURRENCE-ID:20270125T090000Z|` +
          'DTSTART:20270126T150000Z|DTEND:20270126T160000Z|SUMMARY:Gala|END:VEVENT|END:VCALENDAR',
      )(text),
    check: (all) => assert.deepEqual(all.filter((it) => it.title === 'Gala').map((it) => it.week), [3]),
  },
  raisePriority: { property: 'priority', dav: add('PRIORITY:1'), fields: lines('PRIORITY:1'), has: /^PRIORITY:1/m },
  lowerPriority: { property: 'priority', dav: add('PRIORITY:9'), fields: lines('PRIORITY:9'), has: /^PRIORITY:9/m },
  dismiss: { dav: add('X-MOZ-LASTACK:20270104T084500Z'), has: /X-MOZ-LASTACK:20270104T084500Z/ },
  addAlarm: { dav: replace(/END:VEVENT/, `${alarm('-PT90M')}END:VEVENT`), fields: () => ({ reminders: [15, 45, 90] }), has: /PT90M/ },
  removeFirstAlarm: withoutAlarm(15),
  removeSecondAlarm: withoutAlarm(45),
  accept: {
    dav: replace(/NEEDS-ACTION/, 'ACCEPTED'),
    fields: ({ attendees: [al, bo] }) => ({ attendees: [{ ...al, status: 'ACCEPTED' }, bo] }),
    has: /PARTSTAT=ACCEPTED:mailto:al@/,
    gone: /NEEDS-ACTION/,
  },
  uninvite: { dav: remove('bo@example'), fields: drop('attendees', 'bo@'), gone: /bo@example/ },
  invite: { dav: add('ATTENDEE:mailto:cy@example.org'), fields: append('attendees', { address: 'cy@example.org' }), has: /cy@/ },
};

const retime = (minutes) => ({ dav: replace(/PT15M/, `PT${minutes}M`), has: new RegExp(`PT${minutes}M`) });
const locate = (name, at) => ({ dav: replace(/Old barn\r\nGEO:.*/, `${name}|GEO:${at}`) });

/** Edits that occur only in fixed pairs. */
export const PAIRED_EDITS = {
  ringEarlier: retime(20),
  ringLater: retime(5),
  meetAtLake: locate('Lake', '1;1'),
  meetAtHill: locate('Hill', '2;2'),
  makeAllDay: { dav: replace(/DTSTART:.*\r\nDTEND:.*/, 'DTSTART;VALUE=DATE:20270104|DTEND;VALUE=DATE:20270105') },
};
