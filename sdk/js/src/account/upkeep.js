// Schedules `sdk/wasm/src/account/upkeep.rs`. A pod that needs no upkeep has no timer.

/** @import { Pod } from '../pod.js' */

const RETRY_MS = 2_000;
const INTERVAL_MS = 600_000;
const NOTE = 'rhizome-absences';

export class Upkeep {
  #pod;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;
  #isStopped = false;

  /** @param {Pod} pod */
  constructor(pod) {
    this.#pod = pod;
  }

  schedule(ms = RETRY_MS) {
    clearTimeout(this.#timer);
    if (this.#isStopped || !this.#pod.read('account.needsUpkeep')) return;
    this.#timer = setTimeout(() => this.#run(), ms);
    this.#timer.unref?.();
  }

  stop() {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #run() {
    const pod = this.#pod;
    try {
      this.schedule(INTERVAL_MS);
      if (!pod.step('account.upkeep')) return this.schedule();
      const note = pod.step('account.countAbsences', { note: await pod.disk.note(NOTE) });
      if (note) await pod.disk.keepNote(NOTE, note);
    } catch (error) {
      if (!this.#isStopped) console.error('Rhizome: account upkeep failed.', error);
    }
  }
}
