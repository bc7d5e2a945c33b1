// Requests that involve spaces.

/** @import { Backend, Context, Space } from '../types.js' */

/** @type {(context: Context, space: string) => Context} */
export const enterSpace = (context, space) => ({ ...context, space, backend: inSpace(context.backend, space) });

/** @type {(backend: Backend, space: string) => Backend} */
export const inSpace = (backend, space) => ({
  ...backend,
  attachments: backend.attachments && attachmentsIn(backend.attachments, space),
  call(method, request, options) {
    const takesSpace = (backend.policies[method]?.space ?? 'no') !== 'no';
    return backend.call(method, takesSpace ? Object.assign({ space }, request) : request, options);
  },
});

/** @type {(all: NonNullable<Backend['attachments']>, space: string) => Backend['attachments']} */
const attachmentsIn = (all, space) => ({
  read: (reference) => all.read(reference, space),
  store: (file) => all.store(file, space),
});

/**
 * A backend that reads the private copy of shared documents while their space is unavailable, and
 * then adds to `warnings`.
 * @type {(backend: Backend, warnings?: string[]) => Backend}
 */
export const allowingStale = (backend, warnings = []) => ({
  ...backend,
  call(method, request, options) {
    const takesFlag = typeof backend.policies[method]?.allow_stale === 'boolean';
    return backend.call(method, takesFlag ? Object.assign({ allow_stale: true }, request) : request, {
      ...options,
      onWarning: (warning) => warnings.push(warning),
    });
  },
});

/**
 * Whether this device has a copy of the space. Without one, requests wait for the network.
 * @param {Space} space
 */
export const hasCopy = (space) => space.members.length > 0;
