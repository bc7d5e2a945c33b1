import { chmod } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { folderWith } from './pod.js';

/** Stands in for the user at the system's folder dialog, in pods that start afterwards. */
export async function answerFolderDialog(dir) {
  const name = process.platform === 'darwin' ? 'osascript' : 'zenity';
  const programs = await folderWith('bin', { [name]: `#!/bin/sh\necho '${dir}'` });
  await chmod(join(programs, name), 0o700);
  process.env.PATH = programs + delimiter + process.env.PATH;
  // Otherwise the developer's desktop portal would show the dialog.
  process.env.DBUS_SESSION_BUS_ADDRESS = 'disabled:';
}
