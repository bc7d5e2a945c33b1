// Components that ask the same share one listener: the rows of a list may each want one query.

/** By what is asked, the listeners that there are: one for each app and pod. */
const listeners = new Map();

/** As `asked.watch(hear, fail)`. Whoever comes later hears the newest at once. */
export function watchTogether(asked, hear, fail) {
  const key = `${asked.path} ${asked.selection?.()}`;
  const listener = listeners.get(key)?.find((one) => one.asked.isEqual(asked)) ?? new Listener(key, asked);
  return listener.add({ hear, fail });
}

class Listener {
  #key;
  #components = new Set();
  /** What it heard last, in a list: a document that does not exist is news, too. */
  #heard = [];
  #end;

  constructor(key, asked) {
    [this.#key, this.asked] = [key, asked];
    const hear = (news) => {
      this.#heard = [news];
      for (const one of [...this.#components]) one.hear(news);
    };
    const fail = (error) => {
      this.#retire();
      for (const one of [...this.#components]) one.fail(error);
    };
    this.#end = asked.watch(hear, fail);
    listeners.set(key, [...(listeners.get(key) ?? []), this]);
  }

  /** Returns what takes the component away again. */
  add(component) {
    this.#components.add(component);
    this.#heard.forEach((news) => component.hear(news));
    return () => {
      if (!this.#components.delete(component) || this.#components.size > 0) return;
      this.#retire();
      this.#end();
    };
  }

  /** Whoever asks next gets a new one. */
  #retire() {
    const others = listeners.get(this.#key)?.filter((one) => one !== this) ?? [];
    if (others.length > 0) listeners.set(this.#key, others);
    else listeners.delete(this.#key);
  }
}
