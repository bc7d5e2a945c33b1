// The frame around the screens: navigation, sync indicator and routing.

/** @import { Backend, Context, Layout, Screen } from './types.js' */
/** @import { Monitor } from './monitor.js' */
import { thisDevice } from './model/devices.js';
import { badge, errorNotice, refreshTimes } from './ui/blocks.js';
import { dialog } from './ui/dialog.js';
import { fill, h } from './ui/dom.js';
import { icon } from './ui/icons.js';
import { withStatus } from './ui/live.js';
import { currentRoute, href } from './ui/route.js';

/** @type {(root: Element, backend: Backend, monitor: Monitor, layout: Layout) => void} */
export function startShell(root, backend, monitor, layout) {
  const screens = layout.screens.filter(({ needs }) => backend.methods.has(needs));
  let [visit, shown] = [new AbortController(), ''];
  const show = () => {
    visit.abort();
    visit = new AbortController();
    const { signal } = visit;
    const { id } = currentRoute();
    const identity = monitor.status.identity?.id;
    const screen = screens.find((one) => one.id === id) ?? screens[0];
    const context = { backend: backend.forIdentity(identity), monitor, signal };
    shown = id;
    monitor.on('status', signal, () => monitor.status.identity?.id !== identity && show());
    document.title = `${identity ? screen.title : 'Welcome'} · Rhizome`;
    fill(root, identity ? frame(context, { ...layout, screens }, screen) : layout.welcome?.(context));
    scrollTo(0, 0);
    root.querySelector('main')?.focus({ preventScroll: true });
  };
  // A screen follows changes of its own parameters.
  addEventListener('hashchange', () => currentRoute().id !== shown && show());
  setInterval(refreshTimes, 30_000);
  show();
}

/** @type {(context: Context, layout: Layout, current: Screen) => Node} */
function frame(context, { screens, tabs: inTabBar, assess }, current) {
  const { monitor } = context;
  /** @param {Screen} screen */
  const link = ({ id, title }) =>
    h(
      'a',
      { href: href(id), 'aria-current': id === current.id && 'page' },
      icon(id),
      title,
      id === 'conflicts' &&
        withStatus(context, (status) => Boolean(status.conflicts) && badge(`${status.conflicts}`, 'warn')),
    );
  const more = () => {
    const menu = dialog('More');
    const rest = screens.filter(({ id }) => !inTabBar.includes(id));
    menu.show(h('nav.menu', { 'aria-label': 'More', onclick: menu.close }, rest.map(link)));
  };
  const account = withStatus(context, (status) => {
    const { label, tone } = assess(status);
    return [
      h(
        'div.who',
        h('strong.clip', status.identity?.name),
        h('small.clip', thisDevice(status.devices)?.name),
      ),
      monitor.error ? badge('Disconnected', 'bad') : badge(label, tone),
    ];
  });
  const header = h(
    'header.sidebar',
    h('div.brand', h('img', { src: 'logo.svg', alt: '' }), 'Rhizome'),
    h('nav.menu', { 'aria-label': 'Main' }, screens.map(link)),
    h('div.account', { role: 'status' }, account),
  );
  const tabs = h(
    'nav.tabbar',
    { 'aria-label': 'Main' },
    screens.filter(({ id }) => inTabBar.includes(id)).map(link),
    h(
      'button',
      { onclick: more, 'aria-current': !inTabBar.includes(current.id) && 'true' },
      icon('more'),
      'More',
    ),
  );
  const outage = withStatus(
    context,
    () => Boolean(monitor.error) && h('div.outage', errorNotice(monitor.error)),
  );
  return h(
    'div.shell',
    header,
    h('main', { tabindex: -1, 'aria-label': current.title }, outage, current.render(context)),
    tabs,
  );
}
