// Says which of the browsers are not installed; nothing if all are.

import { ENGINES } from './engines.js';

const missing = Object.keys(ENGINES).filter((name) => !ENGINES[name]);
if (missing.length > 0) console.log(`no ${missing.join(', no ')}`);
