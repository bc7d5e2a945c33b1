// Translates the pod's suggested actions, which name commands, into plain advice and console steps.

import { capitalize } from '../model/format.js';

export type Step =
  | 'add-peer'
  | 'backup'
  | 'checkpoint'
  | 'conflicts'
  | 'devices'
  | 'folder'
  | 'health'
  | 'host-space'
  | 'join-space'
  | 'keep-device'
  | 'prune'
  | 'rebuild'
  | 'recover'
  | 'reform-space'
  | 'relink'
  | 'repair'
  | 'rescue-space'
  | 'resume'
  | 'settings'
  | 'sites'
  | 'spaces'
  | 'storage';

const COMMAND = /\brhizome (?!on |here)[a-z-]/;

const UPLOADING = 'Rhizome copies this by itself to devices that are online and have space.';
const IF_LOST = 'If a device is permanently lost or stolen, replace or remove it under Devices.';

/** Each row that matches adds its advice and its step, in this order. */
const REMEDIES: [RegExp, string, Step?][] = [
  [/rhizome folder resume/, 'Resume the folder to save its changes.', 'resume'],
  [/rhizome folder wait/, 'Rhizome is saving them; no action needed.', 'folder'],
  [/rhizome folder status/, 'The folder shows which files are affected, and why.', 'folder'],
  [/rhizome folder only/, 'Or choose to sync everything in the folder.', 'folder'],
  [/rhizome folder abandon/, 'Copy them back from a backup, or abandon them.', 'backup'],
  [
    /^(?!.*abandon).*rhizome folder add/,
    'In the folder, you can choose its directory again, or stop syncing.',
    'folder',
  ],
  [
    /^(?!.*folder add).*rhizome folder remove/,
    'You can stop syncing the folder; its files stay.',
    'folder',
  ],
  [/rhizome folder cache/, 'This computer can keep a second copy of everything.', 'storage'],
  [
    /^rhizome snapshot prune($| --space )/,
    'You can delete this history from this computer now.',
    'prune',
  ],
  [
    /^(?!rhizome snapshot prune($| --space )).*rhizome (folder expire|snapshot prune)/,
    'To free space, empty the trash or keep less history.',
    'storage',
  ],
  [/^(?!.*prune).*rhizome snapshot create/, 'Fix the cause, then try again.', 'checkpoint'],
  [/rhizome pin add/, 'Automatic backups on another disk can keep a copy.', 'backup'],
  [
    /rhizome (pin (?!add)|backup create)/,
    'Check that the backup disk or server is connected, then back up now.',
    'backup',
  ],
  [/rhizome recovery (kit|test)/, 'Save your recovery kit, and test it.', 'backup'],
  [/rhizome export/, 'You can download an export of your data under Backup.', 'backup'],
  [/rhizome recovery restore/, 'Recover with your recovery kit.', 'recover'],
  [
    /rhizome peer add INVITATION|add a cloud peer$/,
    'A cloud peer can keep an encrypted copy.',
    'add-peer',
  ],
  [
    /rhizome peer add (?!INVITATION)/,
    'If your cloud peer has a new address, add it again.',
    'add-peer',
  ],
  [/rhizome peer test/, 'You can test the connection under Devices.', 'devices'],
  [/rhizome (device (lost|away)|cluster reform)/, IF_LOST, 'devices'],
  [
    /rhizome (device (list|keep)|alarm)/,
    'Review your devices, and remove any that you do not trust.',
    'devices',
  ],
  [/rhizome device keep/, 'If you trust it, you can keep it.', 'keep-device'],
  [/rhizome device join/, 'You can link this device again from one that works.', 'relink'],
  [/rhizome space host/, 'Your cloud peer can keep an encrypted copy.', 'host-space'],
  [
    /rhizome space join/,
    'Rhizome keeps trying. If this lasts, ask an owner for a new invite.',
    'join-space',
  ],
  [
    /^(?!ask an owner).*rhizome space reform/,
    'If its host is lost or no longer works, you can continue the space from this computer.',
    'reform-space',
  ],
  [/^ask an owner.*rhizome space reform/, 'Ask an owner to reform the space.', 'spaces'],
  [
    /rhizome space rescue/,
    'Your recovery kit can restore your access to the space.',
    'rescue-space',
  ],
  [/rhizome space restore/, 'Syncing resumes by itself if the space’s host comes back.', 'spaces'],
  [/rhizome space (?!host|join|reform|rescue|restore)/, 'Review the space under Spaces.', 'spaces'],
  [/rhizome (quarantine|conflict) /, 'Review the changes under Conflicts.', 'conflicts'],
  [/rhizome site /, 'Publish or unpublish it under Sites.', 'sites'],
  [/rhizome identity use/, 'Switch to that identity under Settings.', 'settings'],
  [/rhizome log verify/, 'Your other devices may have good copies.', 'repair'],
  [/rhizome doctor --rebuild/, 'Rebuilding the index changes none of your data.', 'rebuild'],
  [/rhizome doctor(?! --rebuild| on that)/, 'A health check may find the cause.', 'health'],
  [
    /rhizome (doctor|status) on /,
    'If this lasts, open Rhizome on that device and see what it reports.',
  ],
  [/rhizome data settle/, UPLOADING],
  [/rhizome social sync/, 'Rhizome tries again by itself.'],
  [/rhizome stop/, 'Check that the disk has free space, then restart this computer.'],
];

export interface Advice {
  text: string;
  steps: Step[];
  /** The pod's own words, if they name a command. */
  command?: string;
}

const sentence = (clause: string) => `${capitalize(clause.replace(/\.$/, ''))}.`;

export function adviceFor(action: string | null | undefined): Advice {
  if (!action) return { text: '', steps: [] };
  const found = REMEDIES.filter(([pattern]) => pattern.test(action));
  const steps = [...new Set(found.flatMap(([, , step]) => step ?? []))];
  if (!COMMAND.test(action)) return { text: sentence(action), steps };
  const clauses = action.split('; ');
  const plain = clauses
    .slice(
      0,
      clauses.findIndex((clause) => COMMAND.test(clause)),
    )
    .join('; ');
  const texts = [...(plain ? [sentence(plain)] : []), ...found.map(([, text]) => text)];
  if (texts.length === 0)
    return { text: 'A health check may find the cause.', steps: ['health'], command: action };
  return { text: texts.join(' '), steps, command: action };
}
