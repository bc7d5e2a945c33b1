// A listener that follows its path between the identity and a space.

/** @import { Pod } from '../../pod.js' */
/** @import { Membership } from './membership.js' */
import { RhizomeError } from '../../error.js';
import { soon } from '../../isolated.js';

/** @typedef {{ method: string, request: string, hear(event: object): void, fail(error: unknown): void }} Listener */

export class RoutedWatch {
  #identity;
  #listener;
  #route;
  /** @type {Membership | undefined} */
  #space;
  #stop = () => {};
  /** Invalidates a start that still waits for its space. */
  #generation = 0;
  #hasHeard = false;
  #isEnded = false;

  /** @param {Pod} identity @param {Listener} listener @param {() => Membership | undefined} route */
  constructor(identity, listener, route) {
    this.#identity = identity;
    this.#listener = listener;
    this.#route = route;
    this.reroute();
  }

  reroute() {
    if (this.#isEnded) return;
    try {
      const space = this.#route();
      if (this.#generation > 0 && space === this.#space) return;
      this.#space?.replica.listeners.delete(this);
      this.#space = space;
      space?.replica.listeners.add(this);
      this.restart();
    } catch (error) {
      this.fail(error);
    }
  }

  restart() {
    this.#stop();
    const generation = (this.#generation += 1);
    const isCurrent = () => generation === this.#generation && !this.#isEnded;
    if (!this.#space) this.#start(this.#identity);
    else this.#space.use((pod) => isCurrent() && this.#start(pod)).catch((error) => isCurrent() && this.fail(error));
  }

  /** @param {Pod} pod */
  #start(pod) {
    const [{ method, request }, presence] = [this.#listener, this.#space?.replica.presence];
    let again = this.#hasHeard;
    /** @param {object} event */
    const hear = (event) => {
      const marked = again ? { ...event, again } : event;
      [again, this.#hasHeard] = [false, true];
      this.#listener.hear(marked);
    };
    if (method === 'data.watch') {
      if (this.#space) pod.shareSchema(this.#identity, method, request);
      this.#stop = pod.watch(request, hear, this.fail);
    } else if (method === 'replica.status') this.#stop = pod.watchStanding(hear, JSON.parse(request).keepsAlive);
    else if (presence) this.#stop = presence.watch(request, hear);
    else throw RhizomeError.invalid(`\`${method}\` needs a space`);
  }

  /** @param {unknown} error */
  fail = (error) => {
    soon(() => {
      if (this.#isEnded) return;
      this.end();
      this.#listener.fail(error);
    });
  };

  end() {
    this.#isEnded = true;
    this.#stop();
    this.#space?.replica.listeners.delete(this);
  }
}
