// Chromium flags that all browser tests share.

/**
 * Half of the time of a start goes into the pop-ups of an address bar that nobody sees, and a tenth
 * into a renderer that is kept in reserve. Nor is the network asked for updates, and neither a
 * graphics card nor extensions are set up.
 */
export const FRUGAL = [
  '--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,SpareRendererForSitePerProcess',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-gpu',
  '--disable-software-rasterizer',
  '--disable-extensions',
  '--disable-component-extensions-with-background-pages',
];
