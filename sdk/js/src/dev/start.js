// What `rhizome dev` runs in the folder of a web project: its vite, with several devices, whether or
// not its settings name the plugin.

import { createRequire } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { rhizome } from './vite.js';

const { values } = parseArgs({ options: { devices: { type: 'string' } } });
const devices = values.devices && Number(values.devices);

// This package may be linked from elsewhere, where there is another vite.
const project = createRequire(join(process.cwd(), 'package.json'));
const { createServer } = await import(pathToFileURL(project.resolve('vite')).href);

const server = await createServer({ plugins: [rhizome({ devices })] }).catch((error) => {
  // By its name: the project's settings may have another copy of this package.
  if (error.name !== 'RhizomeError') throw error;
  console.error(`error: ${error.message}${error.hint ? ` (${error.hint})` : ''}`);
  process.exit(1);
});
await server.listen();
server.config.logger.info(`\n  RHIZOME  ready in ${Math.ceil(performance.now())} ms\n`);
server.printUrls();
server.bindCLIShortcuts({ print: true });
