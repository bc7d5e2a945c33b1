// Entry point of the phone app: the console's screens over a replica in this browser.

import './style.css';
import { Monitor } from '../app/monitor.js';
import { startShell } from '../app/shell/shell.tsx';
import { applyTheme } from '../app/shell/theme.ts';
import { errorNotice, splash } from '../app/ui/blocks.js';
import { button } from '../app/ui/controls.js';
import { toast } from '../app/ui/dialog.js';
import { fill } from '../app/ui/dom.js';
import { hasSignupLink, showSignUp } from './account/start.tsx';
import { replicaBackend } from './backend.js';
import { cacheApp } from './install.js';
import { hasInvite, showJoin } from './join.tsx';
import { layoutFor } from './layout.js';
import { Replica } from './replica.js';
import { welcome } from './screens/welcome.js';
import { newRoot } from './setup.tsx';

const hasLink = () => location.hash.startsWith('#link=');

// A link that is opened in this tab differs only in its fragment, which loads no page.
addEventListener('hashchange', () => (hasLink() || hasInvite() || hasSignupLink()) && location.reload());

start().catch(showFailure);

/** @param {unknown} error */
function showFailure(error) {
  const retry = button('Try again', () => location.reload());
  fill(newRoot(), splash('Rhizome could not start', '', errorNotice(error), retry));
}

async function start() {
  // A static site may not send `frame-ancestors`.
  if (top !== self) throw new Error('The app cannot run inside another page.');
  if (!isSecureContext) throw new Error('Open the app at its secure (HTTPS) address.');
  applyTheme();
  const link = hasLink() ? location.href : undefined;
  if (link) history.replaceState(null, '', '#/');
  cacheApp();
  const replica = await Replica.openLinked();
  if (hasInvite()) return showJoin({ link: location.href, replica });
  const isSignup = hasSignupLink();
  if (isSignup && (!replica || (await replica.maySignUp()))) {
    return showSignUp({ link: location.href, replica });
  }
  if (isSignup) history.replaceState(null, '', '#/');
  // After a reload, the previous page's replica would stay in memory while the next one opens.
  /** @param {Replica} linked */
  const onLinked = (linked) => showApp(linked).catch(showFailure);
  if (!replica) return fill(newRoot(), welcome(link, { onLinked }));
  await showApp(replica);
  // Any site can open a link, and linking would copy this device's documents to its identity.
  if (link) toast('Code ignored: this device is already set up');
  if (isSignup) toast('This device is already set up');
}

/** @param {Replica} replica */
async function showApp(replica) {
  replica.onErased(() => location.replace(location.pathname));
  const backend = await replicaBackend(replica);
  const monitor = new Monitor(backend, await backend.call('status', {}));
  startShell(newRoot(), backend, monitor, layoutFor(replica, monitor.status));
  backend.offline?.follow(monitor);
}
