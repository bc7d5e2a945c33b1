// The frame around the screens, and routing.

import { render } from 'preact';
import { useErrorBoundary, useLayoutEffect, useMemo, useRef } from 'preact/hooks';
import { ErrorNotice, TIME_REFRESH_MS } from '../components/blocks.tsx';
import { Dom } from '../components/bridge.tsx';
import { PodContext, usePod, useRoute, useStatus } from '../hooks/pod.ts';
import { workspaceOf } from '../notes/workspace.ts';
import { onSearchShortcut } from '../search/screen.tsx';
import type { Backend, Context, Layout, Screen } from '../types.js';
import { refreshTimes } from '../ui/blocks.js';
import { Sidebar, TabBar } from './navigation.tsx';
import './shell.css';

type Monitor = Context['monitor'];

export function startShell(root: Element, backend: Backend, monitor: Monitor, layout: Layout) {
  const screens = layout.screens.filter(({ needs }) => backend.methods.has(needs));
  setInterval(refreshTimes, TIME_REFRESH_MS);
  addEventListener('keydown', onSearchShortcut);
  root.replaceChildren();
  render(
    <PodContext.Provider value={{ backend, monitor, signal: new AbortController().signal }}>
      <Shell layout={{ ...layout, screens }} />
    </PodContext.Provider>,
    root,
  );
}

function Shell({ layout }: { layout: Layout }) {
  const pod = usePod();
  const identity = useStatus().identity?.id;
  const { id } = useRoute();
  const screen = layout.screens.find((one) => one.id === id) ?? layout.screens[0];
  const backend = useMemo(() => pod.backend.forIdentity(identity), [identity]);
  useLayoutEffect(() => {
    document.title = `${identity ? screen.title : 'Welcome'} · Rhizome`;
  }, [identity, screen]);
  // Saves the notes that a closed tab left unsaved.
  useLayoutEffect(() => void (identity && workspaceOf(pod)), [identity]);
  // An unchanged element keeps status updates from rendering the screen again.
  const main = useMemo(
    () => <Main key={`${identity} ${screen.id}`} backend={backend} screen={screen} />,
    [backend, screen],
  );
  if (!identity) return <Dom render={(context) => layout.welcome?.(context)} />;
  return (
    <div class="shell">
      <Sidebar layout={layout} current={screen} />
      {main}
      <TabBar layout={layout} current={screen} />
    </div>
  );
}

function Main({ backend, screen }: { backend: Backend; screen: Screen }) {
  const { monitor } = usePod();
  const visit = useMemo(() => new AbortController(), []);
  const context = useMemo(() => ({ backend, monitor, signal: visit.signal }), []);
  const main = useRef<HTMLElement>(null);
  const [crash, retry] = useErrorBoundary((error) => reportError(error));
  useLayoutEffect(() => {
    scrollTo(0, 0);
    const hasFocus = main.current?.contains(document.activeElement);
    if (!hasFocus) main.current?.focus({ preventScroll: true });
    return () => visit.abort();
  }, []);
  const content = 'component' in screen ? <screen.component /> : <Dom render={screen.render} />;
  return (
    <main tabindex={-1} aria-label={screen.title} ref={main}>
      <Outage />
      <PodContext.Provider value={context}>
        {crash ? <ErrorNotice error={crash} retry={retry} /> : content}
      </PodContext.Provider>
    </main>
  );
}

function Outage() {
  useStatus();
  const { error } = usePod().monitor;
  if (!error) return null;
  return (
    <div class="outage">
      <ErrorNotice error={error} />
    </div>
  );
}
