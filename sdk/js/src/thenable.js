// Guards against objects that look like a promise but can never settle.

/** @param {unknown} value @returns {value is PromiseLike<unknown>} */
export const isThenable = (value) => typeof Object(value).then === 'function';

/**
 * `length` does not count rest parameters or `arguments`.
 * @param {Function} method
 */
const takesArguments = (method) => method.length > 0 || /\.{3}|arguments|native code/.test(String(method));

/**
 * Like `Promise.resolve`, but rejects if `then` neither takes a callback nor returns a promise.
 * @param {unknown} value
 * @param {() => Error} broken
 */
export function adopt(value, broken) {
  if (value instanceof Promise || !isThenable(value)) return Promise.resolve(value);
  return new Promise((resolve, reject) => {
    const chained = value.then(resolve, reject);
    if (!takesArguments(value.then) && !isThenable(chained)) reject(broken());
  });
}
