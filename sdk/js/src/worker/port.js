// Messages between a page and its worker. Those of one turn travel together, so that writes
// without an `await` between them still share a group commit.

/**
 * Returns the function that sends a message.
 * @template {unknown[]} Incoming
 * @param {Pick<Worker, 'postMessage' | 'onmessage'>} port
 * @param {(...message: Incoming) => void} receive
 */
export function connectPort(port, receive) {
  /** @type {unknown[][]} */
  const outbox = [];
  port.onmessage = ({ data }) => {
    for (const message of /** @type {Incoming[]} */ (data)) receive(...message);
  };
  return (/** @type {unknown[]} */ ...message) => {
    if (outbox.push(message) === 1) Promise.resolve().then(() => port.postMessage(outbox.splice(0)));
  };
}
