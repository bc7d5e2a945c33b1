// Calling listeners, which are other people's code.

/** A listener that fails keeps no other from hearing; its error is uncaught all the same. */
export function isolated(action) {
  try {
    action();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
