// Line icons on a 24-unit grid.

import { svg } from './dom.js';

const CIRCLE = 'M12 3a9 9 0 1 0 .01 0z';

const FOLDER = 'M3.5 5.5h6l2 2.5h9v11h-17z';

const PICTURE = 'M3.5 5h17v14h-17zM3.5 16l5-5 8 8M15.5 8.5a1.5 1.5 0 1 0 .01 0z';

export const PATHS = {
  home: 'M4 10.5 12 4l8 6.5V20h-5.5v-6h-5v6H4z',
  notes: 'M5 3.5h10l4 4v13H5zM9 11h6M9 15h6',
  files: FOLDER,
  contacts: 'M4.5 3.5h15v17h-15zM12 7.5a2.5 2.5 0 1 0 .01 0zM8 17c1-3 7-3 8 0',
  calendar: 'M4 5.5h16V20H4zM4 10h16M8 3v4m8-4v4',
  bookmarks: 'M6 3.5h12v17l-6-4.5-6 4.5z',
  data: 'M3.5 5h17v14h-17zM3.5 10h17M3.5 14.5h17M9.5 10v9',
  spaces: 'M9 5a3 3 0 1 0 .01 0zM3 20a6 6 0 0 1 12 0M16 5.2a3 3 0 0 1 0 5.6M17.5 14.5A6 6 0 0 1 21 20',
  status: 'M3 12h4l3-7 4 14 3-7h4',
  timeline: `${CIRCLE}M12 7.5V12l3 2`,
  conflicts: 'M12 20v-7L5 5m7 8 7-8M5 10V5h5m4 0h5v5',
  devices: 'M19 6V5H4v11h8M2 19.5h10M15.5 9.5h6v10h-6z',
  apps: 'M4 4h6v6H4zM14 4h6v6h-6zM4 14h6v6H4zM17 14v6m-3-3h6',
  sites: `${CIRCLE}M3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18`,
  import: 'M12 15V4M8 8l4-4 4 4M4 15v5h16v-5',
  download: 'M12 4v11m-4-4 4 4 4-4M4 15v5h16v-5',
  backup: 'M12 3 4.5 6v6c0 4.5 3.5 7.5 7.5 9 4-1.5 7.5-4.5 7.5-9V6zM9 12l2 2 4-4',
  storage: 'M12 3a9 9 0 1 0 9 9h-9zM15.5 3.7a9 9 0 0 1 4.8 4.8h-4.8z',
  settings: 'M4 7h8m5 0h3M4 17h3m5 0h8M14.5 4.5a2.5 2.5 0 1 0 .01 0zM9.5 14.5a2.5 2.5 0 1 0 .01 0z',
  more: 'M4 7h16M4 12h16M4 17h16',
  laptop: 'M5 5.5h14v10H5zM2.5 19h19',
  desktop: 'M3.5 4.5h17V16h-17zM12 16v4m-4 0h8',
  phone: 'M7 3h10v18H7zM11 17.5h2',
  browser: 'M3.5 5h17v14h-17zM3.5 9h17',
  'home-server': 'M4 5h16v14H4zM4 12h16M7.5 8.5h1m-1 7h1',
  'cloud-peer': 'M7 18.5a4.2 4.2 0 0 1-.6-8.4 5.7 5.7 0 0 1 11.2 0 4.2 4.2 0 0 1-.6 8.4z',
  scan: 'M4 9V4h5M15 4h5v5M20 15v5h-5M9 20H4v-5M7 12h10',
  key: 'M7 8a4 4 0 1 0 .01 0zM11 12h10v4m-4-4v3',
  person: 'M12 4a4 4 0 1 0 .01 0zM4.5 20.5c1-7 14-7 15 0',
  folder: FOLDER,
  search: 'M10.5 4a6.5 6.5 0 1 0 .01 0zM15.5 15.5 20 20',
  filter: 'M4 7h16M7 12h10m-7 5h4',
  links: 'M10 14a4.2 4.2 0 0 0 6 0l3.5-3.5a4.2 4.2 0 0 0-6-6L12 6m2 4a4.2 4.2 0 0 0-6 0l-3.5 3.5a4.2 4.2 0 0 0 6 6L12 18',
  attach: 'm19 11-7 7.5a4.6 4.6 0 0 1-6.5-6.5L13 4.5A3.2 3.2 0 0 1 17.5 9L10 16.5 7.8 14.3 14 8',
  bold: 'M7 12h7a3.5 3.5 0 0 1 0 7H7V5h6a3.5 3.5 0 0 1 0 7',
  brackets: 'M9 5H3v14h6M6.5 5v14M15 5h6v14h-6M17.5 5v14',
  bullets: 'M9 6h11M9 12h11M9 18h11M4 6h.5M4 12h.5M4 18h.5',
  checklist: 'M4.5 4.5h15v15h-15zM8 12.5l3 2.5 5-6',
  hash: 'M10 4 8 20M16 4l-2 16M5 9h15M4 15h15',
  heading: 'M6 5v14M18 5v14M6 12h12',
  italic: 'M10 5h8M6 19h8M14 5l-4 14',
  pin: 'M8 4h8M9.5 4v6L6 15h12l-3.5-5V4M12 15v6',
  edit: 'm4 20 1-4.5L16.5 4 20 7.5 8.5 19zM14 6.5l3.5 3.5',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13',
  restore: 'M8 5 4 9l4 4M4 9h10.5a5 5 0 0 1 0 10H9',
  redo: 'm16 5 4 4-4 4M20 9H9.5a5 5 0 0 0 0 10H15',
  plus: 'M12 5v14M5 12h14',
  close: 'M6 6l12 12M18 6 6 18',
  back: 'm14 6-6 6 6 6',
  forward: 'm10 6 6 6-6 6',
  move: `${FOLDER}M8 13.5h8M13.5 11l2.5 2.5-2.5 2.5`,
  'new-folder': `${FOLDER}M9 13.5h6m-3-3v6`,
  picture: PICTURE,
  photos: PICTURE,
  album: 'M3.5 8h17v12h-17zM6 4.5h12M12 11v6m-3-3h6',
  archive: 'M3.5 5h17v4h-17zM5 9v10.5h14V9M10 13h4',
  heart: 'M12 20 4.8 12.6a4.6 4.6 0 0 1 7.2-5.7 4.6 4.6 0 0 1 7.2 5.7z',
  live: `${CIRCLE}M12 8.5a3.5 3.5 0 1 0 .01 0z`,
  play: 'M7 4.5v15L19.5 12z',
  remove: `${CIRCLE}M8 12h8`,
  good: `${CIRCLE}M8 12.5l3 2.5 5-5.5`,
  warn: 'M12 4 2.5 20h19zM12 10v4m0 3v.1',
  bad: `${CIRCLE}M12 7.5v5m0 3.5v.1`,
  plain: `${CIRCLE}M12 11.5v5M12 8v.1`,
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export const icon = (name) =>
  svg('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, svg('path', { d: PATHS[name] }));
