/**
 * Serves an app to several devices of one person, on `http://NAME.localhost`, with a network between them that can be cut.
 * A cloud peer and a second person, `friend`, are there for trying spaces. The device `guest` is signed out, for
 * trying accounts with the printed sign-up link. In middleware mode it warns and adds no devices.
 * What is built has nothing of that: it keeps all its files on the device, opens without a network, and can be installed.
 */
export function rhizome(options?: {
  /** What the devices are called, or how many there are: laptop and phone, if nothing is said. */
  devices?: string[] | number;
  /**
   * Whether what is built opens without a network; if nothing is said, it does. `except` matches the paths of files that
   * are not kept for that, such as `videos/intro.mp4`.
   */
  offline?: boolean | { except: RegExp };
}): import('vite').PluginOption;
