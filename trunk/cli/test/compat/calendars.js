// Calendars that were written over CalDAV, imported, edited as documents, and shared in a space.

import assert from 'node:assert/strict';
import { untilOk } from '../../../../sdk/js/test/support/wait.js';
import { HOST, Recording, documents } from './recording.js';

export const FAMILY = ['--space', 'Family'];
export const DEFAULT = '/dav/calendars/default/';
const CHORES = '/dav/calendars/chores/';

const NAMESPACES = 'xmlns="DAV:" xmlns:c="urn:ietf:params:xml:ns:caldav" xmlns:a="http://apple.com/ns/ical/"';

/** Includes the change to summer time. */
const RANGE = 'start="20260301T000000Z" end="20260501T000000Z"';

const component = (name, ...lines) => [`BEGIN:${name}`, ...lines, `END:${name}`].join('\r\n');
const item = (name, uid, ...lines) => component(name, `UID:${uid}`, 'DTSTAMP:20260201T090000Z', ...lines);
const calendar = (...parts) => `${component('VCALENDAR', 'VERSION:2.0', 'PRODID:-//Compat//EN', ...parts)}\r\n`;
const berlin = (property, time) => `${property};TZID=Europe/Berlin:${time}`;

const ALARM = component('VALARM', 'ACTION:DISPLAY', 'DESCRIPTION:Soon', 'TRIGGER:-PT15M');
const ZONE = component('VTIMEZONE', 'TZID:Europe/Berlin',
  component('DAYLIGHT', 'DTSTART:19700329T020000', 'TZOFFSETFROM:+0100', 'TZOFFSETTO:+0200', 'RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU'),
  component('STANDARD', 'DTSTART:19701025T030000', 'TZOFFSETFROM:+0200', 'TZOFFSETTO:+0100', 'RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU'));

/** A weekly event with an alarm, and a cancelled, an added and a moved occurrence. */
const series = (uid, ...properties) => calendar(...properties, ZONE,
  item('VEVENT', uid, berlin('DTSTART', '20260309T190000'), berlin('DTEND', '20260309T200000'), 'RRULE:FREQ=WEEKLY;COUNT=4',
    berlin('EXDATE', '20260316T190000'), berlin('RDATE', '20260410T190000'), `SUMMARY:Café\\, ${uid}`,
    'ATTENDEE;CN=Zoë:mailto:zoe@example.org', 'X-KEPT:yes', ALARM),
  item('VEVENT', uid, berlin('RECURRENCE-ID', '20260323T190000'), berlin('DTSTART', '20260324T180000'),
    berlin('DTEND', '20260324T190000'), 'SUMMARY:Moved'));

const RESOURCES = {
  [`${DEFAULT}choir.ics`]: series('choir'),
  [`${DEFAULT}edited.ics`]: series('edited'),
  [`${DEFAULT}birthday.ics`]: calendar(item('VEVENT', 'birthday', 'DTSTART;VALUE=DATE:19900402', 'RRULE:FREQ=YEARLY', 'SUMMARY:Birthday')),
  [`${DEFAULT}deleted.ics`]: calendar(item('VEVENT', 'deleted', 'DTSTART:20260305T090000Z', 'SUMMARY:Deleted')),
  [`${CHORES}open.ics`]: calendar(item('VTODO', 'open', 'DTSTART:20260310T080000Z', 'DUE:20260311T080000Z',
    'RRULE:FREQ=MONTHLY', 'PRIORITY:1', 'SUMMARY:Pay rent', ALARM)),
  [`${CHORES}done.ics`]: calendar(item('VTODO', 'done', 'STATUS:COMPLETED', 'COMPLETED:20260202T100000Z', 'RELATED-TO:open', 'SUMMARY:Sign')),
  [`${CHORES}diary.ics`]: calendar(item('VJOURNAL', 'diary', 'DTSTART;VALUE=DATE:20260312', 'DESCRIPTION:One\\nTwo')),
};

export async function recordCalendars(t, out) {
  const recording = await Recording.create(t, { [HOST]: 24643, home: 24644 });
  const home = await recording.startTenant(await recording.start(HOST));
  await home.run('space', 'create', 'Family');
  const logins = await addLogins(home);
  const [own, shared] = [await connect(home, logins.own), await connect(home, logins.shared)];
  const properties = '<displayname>Chores</displayname><a:calendar-color>#336699FF</a:calendar-color>';
  await own('MKCALENDAR', CHORES, `<c:mkcalendar ${NAMESPACES}><set><prop>${properties}</prop></set></c:mkcalendar>`);
  for (const [path, text] of Object.entries(RESOURCES)) await own('PUT', path, text);
  await shared('PUT', `${logins.shared.path}dinner.ics`, series('dinner'));
  await home.run('import', 'auto', recording.write('club.ics', series('imported', 'X-WR-CALNAME:Club')), '--yes');
  const { token } = await changesSince(own, '');
  await own('DELETE', `${DEFAULT}deleted.ics`);
  const edited = (await documents(home, 'events')).find(({ fields }) => fields.uid === 'edited');
  await home.run('data', 'update', edited.path, 'location=Town hall');
  for (const flags of [[], FAMILY]) await home.run('data', 'settle', ...flags);
  const { changed } = await changesSince(own, token);
  await recording.save(out, { logins, token, changed, calendars: await readCalendars(home, logins) });
}

export async function addLogins(pod) {
  async function add(name, ...flags) {
    const { password, calendar_url: url } = await pod.run('dav', 'add', name, '--calendars', ...flags);
    return { path: new URL(url).pathname, header: `Basic ${btoa(`${name}:${password}`)}` };
  }
  return { own: await add('own'), shared: await add('shared', ...FAMILY) };
}

/** Returns a function that sends a DAV request, which must succeed, and returns the response's body. */
export async function connect(pod, login) {
  const address = await untilOk('the app port opens', async () => (await pod.ask('app.list', {})).address);
  return async (method, path, body, extra) => {
    const headers = { authorization: login.header, 'content-type': method === 'PUT' ? 'text/calendar' : 'application/xml', ...extra };
    const response = await fetch(new URL(path, address), { method, body, headers });
    const text = await response.text();
    assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
    return text;
  };
}

/** The default calendar's changes, each with its ETag unless it is a deletion, and the next token. */
export async function changesSince(dav, token) {
  const request = `<sync-token>${token}</sync-token><sync-level>1</sync-level><prop><getetag/></prop>`;
  const xml = await dav('REPORT', DEFAULT, `<sync-collection ${NAMESPACES}>${request}</sync-collection>`);
  return { changed: rows(xml, 'getetag'), token: elements(xml, 'sync-token')[0] };
}

/** The documents, and everything that a calendar program sees with each login. */
export async function readCalendars(pod, logins) {
  const served = [];
  for (const login of Object.values(logins)) {
    const dav = await connect(pod, login);
    const request = `<propfind ${NAMESPACES}><prop><displayname/><a:calendar-color/></prop></propfind>`;
    const listed = await dav('PROPFIND', login.path.replace('default/', ''), request, { depth: '1' });
    for (const [path, name, color] of rows(listed, 'displayname', 'calendar-color').slice(1)) {
      served.push({ path, name, color, ...(await readCalendar(dav, path)) });
    }
  }
  return { served, own: await documents(pod), shared: await documents(pod, ...FAMILY) };
}

async function readCalendar(dav, path) {
  const filter = (name, inner) => `<c:comp-filter name="${name}">${inner}</c:comp-filter>`;
  function query(condition, property = '<getetag/>') {
    const request = `<prop>${property}</prop><c:filter>${filter('VCALENDAR', condition)}</c:filter>`;
    return dav('REPORT', path, `<c:calendar-query ${NAMESPACES}>${request}</c:calendar-query>`, { depth: '1' });
  }
  const range = `<c:time-range ${RANGE}/>`;
  const expanded = await query(filter('VEVENT', range), `<c:calendar-data><c:expand ${RANGE}/></c:calendar-data>`);
  const read = async ([href, etag]) => ({ href, etag, text: await dav('GET', href) });
  return {
    resources: await Promise.all(rows(await query(''), 'getetag').map(read)),
    occurrences: rows(expanded, 'calendar-data').map(([href, text]) => [href, ...text.match(/^DTSTART[\w;=:]+/gm).sort()]),
    alarms: rows(await query(filter('VEVENT', filter('VALARM', range)))).flat(),
    openTasks: rows(await query(filter('VTODO', '<c:prop-filter name="COMPLETED"><c:is-not-defined/></c:prop-filter>'))).flat(),
  };
}

/** The path and the named properties of each response in a multistatus, sorted. */
function rows(xml, ...names) {
  return elements(xml, 'response').map((response) => ['href', ...names].map((name) => elements(response, name)[0] ?? null)).sort();
}

function elements(xml, name) {
  const pattern = new RegExp(`<((?:\\w+:)?${name})(?: [^>]*[^/>])?>(.*?)</\\1>`, 'gs');
  return Array.from(xml.matchAll(pattern), (match) => match[2].replaceAll('&quot;', '"'));
}
