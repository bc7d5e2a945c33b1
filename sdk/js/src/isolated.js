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

/** Does that once the code that runs has ended. Test runners that fake timers hold `queueMicrotask` up, and no promise. */
export function soon(action) {
  Promise.resolve().then(() => isolated(action));
}

/** For who gave no function that hears errors: then they are uncaught. */
export function unheard(error) {
  throw error;
}
