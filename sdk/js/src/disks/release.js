/**
 * Frees a large temporary buffer now: the garbage collector lets tens of megabytes pile up.
 * Every view of the buffer becomes empty, so the caller must be its only owner.
 * @param {{ buffer: { byteLength: number, transfer?: (bytes: number) => unknown } }} bytes
 */
export const release = (bytes) => bytes.buffer.transfer?.(0);
