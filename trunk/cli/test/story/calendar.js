// The family calendar, through vdirsyncer. `story.events` has the text of each event by file name.

import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { eventually, run } from './commands.js';
import { assertSameFiles, readTree } from './folders.js';

const local = (pod) => join(pod.home, 'calendars/default');
const config = (pod) => join(pod.home, 'vdirsyncer.conf');
const vdirsyncer = (pod, action) => promisify(execFile)('vdirsyncer', ['-c', config(pod), action]);

export async function connectCalendar(pod) {
  const { url, username, password } = await run(pod, 'dav add family --calendars --space Family');
  await mkdir(local(pod), { recursive: true });
  await writeFile(config(pod), `[general]
status_path = "${pod.home}/vdirsyncer"
[pair family]
a = "disk"
b = "pod"
collections = ["from b"]
[storage disk]
type = "filesystem"
path = "${pod.home}/calendars"
fileext = ".ics"
[storage pod]
type = "caldav"
url = "${url}"
username = "${username}"
password = "${password}"
`);
  await vdirsyncer(pod, 'discover');
}

export async function addEvent(story, pod, id) {
  story.events[`${id}.ics`] = `BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//Story//EN
BEGIN:VEVENT
UID:${id}
DTSTAMP:20260301T090000Z
DTSTART:20260302T090000Z
RRULE:FREQ=WEEKLY;COUNT=3
SUMMARY:Café\\, ${id}
X-COLOR:green
END:VEVENT
END:VCALENDAR
`.replaceAll('\n', '\r\n');
  await writeFile(join(local(pod), `${id}.ics`), story.events[`${id}.ics`]);
  await vdirsyncer(pod, 'sync');
}

export const checkCalendar = (story, pod) =>
  eventually(`the calendar on ${pod.name}`, async () => {
    await vdirsyncer(pod, 'sync');
    assertSameFiles(await readTree(local(pod)), story.events);
  });
