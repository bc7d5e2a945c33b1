// `bindText` for components, whose element and document come and go.

/** @import { DocumentRef, RhizomeError } from '../index.js' */
/** @import { Fail } from './types.js' */
import { bindText } from '../field.js';
import { unheard } from '../isolated.js';

/**
 * Returns a function that unbinds and clears the element, if it was bound.
 * @param {HTMLInputElement | HTMLTextAreaElement | null | undefined} element
 * @param {DocumentRef | undefined} ref @param {string} field @param {Fail} [fail]
 */
export function attachText(element, ref, field, fail = unheard) {
  if (!element || !ref) return undefined;
  try {
    const unbind = bindText(element, ref, field, fail);
    return () => {
      unbind();
      element.value = '';
    };
  } catch (error) {
    // An invalid path may come from a URL that the user typed.
    return void fail(/** @type {RhizomeError} */ (error));
  }
}
