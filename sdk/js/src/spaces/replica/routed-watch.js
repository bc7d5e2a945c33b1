// A listener that follows its path between the identity and a space, and survives a reopened replica.

/** @import { Pod } from '../../pod.js' */
/** @import { SpaceHost } from './host.js' */
import { RhizomeError, told } from '../../error.js';
import { soon } from '../../isolated.js';

/** @typedef {{ method: string, request: string, hear(event: object): void, fail(error: unknown): void }} Listener */

export class RoutedWatch {
  #host;
  #listener;
  #route;
  /** @type {Pod | undefined} */
  #pod;
  #stop = () => {};
  /** Invalidates a routing that still waits for its space. */
  #generation = 0;
  #hasHeard = false;
  #isEnded = false;

  /** @param {SpaceHost} host @param {Listener} listener @param {(start: (space: string | null) => void) => Promise<unknown>} route */
  constructor(host, listener, route) {
    this.#host = host;
    this.#listener = listener;
    this.#route = route;
    this.reroute();
  }

  reroute() {
    if (this.#isEnded) return;
    const generation = (this.#generation += 1);
    const isCurrent = () => generation === this.#generation && !this.#isEnded;
    this.#route((space) => isCurrent() && this.#start(space)).catch((error) => isCurrent() && this.#fail(told(error)));
  }

  /** @param {string | null} space */
  #start(space) {
    const [{ method, request }, pod, presence] = [this.#listener, this.#host.pod(space), this.#host.presence(space)];
    if (pod === this.#pod) return;
    this.#stop();
    this.#pod = pod;
    let again = this.#hasHeard;
    /** @param {object} event */
    const hear = (event) => {
      const marked = again ? { ...event, again } : event;
      [again, this.#hasHeard] = [false, true];
      this.#listener.hear(marked);
    };
    if (method === 'data.watch') this.#stop = pod.watch(request, hear, this.#fail);
    else if (method === 'replica.status') this.#stop = pod.watchStanding(hear, JSON.parse(request).keepsAlive);
    else if (presence) this.#stop = presence.watch(request, hear);
    else throw RhizomeError.invalid(`\`${method}\` needs a space`);
  }

  /** @param {unknown} error */
  #fail = (error) => {
    soon(() => {
      if (this.#isEnded) return;
      this.end();
      this.#listener.fail(error);
    });
  };

  end() {
    this.#isEnded = true;
    this.#stop();
  }
}
