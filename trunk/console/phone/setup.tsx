// Pages that replace the whole app while this device is being set up.

import { type VNode, render } from 'preact';
import { Notice, type Parent } from '../app/components/blocks.tsx';
import { href } from '../app/ui/route.js';
import { mustInstallFirst } from './install.js';

/** Unmounts the current page, and returns an empty element in its place. */
export function newRoot() {
  const [old, root] = [document.getElementById('app'), document.createElement('div')];
  root.id = 'app';
  if (old) render(null, old);
  old?.replaceWith(root);
  return root;
}

export const showSetup = (page: VNode) => render(page, newRoot());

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
