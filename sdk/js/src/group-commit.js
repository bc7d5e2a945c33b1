// Writes that a program asks for without waiting for each other go to the replica together, which keeps
// them with one append. No timer is involved: a group ends as soon as the code that asked has ended.

const WRITES = new Set(['data.set', 'data.update', 'data.delete', 'data.batch']);

/** Goes along with writes that wait: one that stamps the time is read before and after. */
const READ = 'data.get';

/** Those in which writes wait. */
const UNFLUSHED = new Set();

let isExiting = false;

/** Hands every write that waits to its replica. */
export function flushAll() {
  for (const one of UNFLUSHED) one.flush();
}

/** The program ends, and nothing runs that is left for later: from here on no write waits. */
export function exit() {
  isExiting = true;
  flushAll();
}

/** Whether the answer to a request may be left for later. */
export const mayLinger = (method) => WRITES.has(method) && !isExiting;

/** Requests on their way to a replica, which gets them in the order in which they were asked. */
export class GroupCommit {
  #answer;
  #waiting = [];

  /** `answer` takes requests, and returns what each resolves with. */
  constructor(answer) {
    this.#answer = answer;
  }

  /** A write waits for others, and a document that is read behind it; anything else is answered at once, behind them. */
  ask(asked) {
    const joins = WRITES.has(asked.method) || (asked.method === READ && this.#waiting.length > 0);
    const waits = joins && typeof asked.request === 'string' && !isExiting;
    if (!waits) this.flush();
    const answer = new Promise((resolve, reject) => this.#waiting.push({ asked, resolve, reject }));
    if (!waits) {
      this.flush();
    } else if (!UNFLUSHED.has(this)) {
      UNFLUSHED.add(this);
      Promise.resolve().then(() => this.flush());
    }
    return answer;
  }

  /** Hands over what waits: whoever looks at the replica next must find it written. */
  flush() {
    if (this.#waiting.length === 0) return;
    UNFLUSHED.delete(this);
    const group = this.#waiting.splice(0);
    try {
      const answers = this.#answer(group.map(({ asked }) => asked));
      group.forEach(({ resolve }, at) => resolve(answers[at]));
    } catch (error) {
      for (const { reject } of group) reject(error);
    }
  }
}
