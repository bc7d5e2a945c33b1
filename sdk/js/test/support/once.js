// Build outputs that the test files of one run share.

import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const remove = (folder) => rmSync(folder, { recursive: true, force: true });

let root = process.env.RHIZOME_RUN_DIR;

/**
 * The folder `name`, which the synchronous `build` fills on first use. Callers must not change it.
 * Files that ask at the same time each build, and the first result wins: there is no lock that a
 * killed test could leave behind. Without RHIZOME_RUN_DIR, each process builds once.
 */
export function builtOnce(name, build) {
  if (!root) {
    root = mkdtempSync(join(tmpdir(), 'rhizome-run-'));
    process.once('exit', () => remove(root));
  }
  const folder = join(root, name);
  if (existsSync(folder)) return folder;
  const draft = mkdtempSync(`${folder}-`);
  build(draft);
  try {
    renameSync(draft, folder);
  } catch (error) {
    remove(draft);
    if (!existsSync(folder)) throw error;
  }
  return folder;
}
