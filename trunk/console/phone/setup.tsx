// Pages that replace the whole app while this device is being set up.

import { type VNode, render } from 'preact';
import { Notice, type Parent } from '../app/components/blocks.tsx';
import { href } from '../app/ui/route.js';
import { mustInstallFirst } from './install.js';

export function showSetup(page: VNode) {
  const root = document.createElement('div');
  root.id = 'app';
  document.getElementById('app')?.replaceWith(root);
  render(page, root);
}

export function restart(screen: Parameters<typeof href>[0] = 'home') {
  history.replaceState(null, '', href(screen));
  location.reload();
}

export const Setup = ({ title, detail, children }: Parent<{ title: string; detail: string }>) => (
  <main class="splash">
    <img src="logo.svg" alt="" />
    <h1>{title}</h1>
    <p class="muted">{detail}</p>
    <div class="setup stack">{children}</div>
  </main>
);

export const InstallFirst = () =>
  mustInstallFirst() && (
    <Notice tone="warn">
      Safari may delete a tab’s data after seven days without use. To keep it, first add this page
      to your home screen, open it there and paste the link.
    </Notice>
  );
