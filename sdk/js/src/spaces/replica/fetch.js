// HTTP requests for the cards and inboxes of handles. The server is a stranger's.

const TIMEOUT_MS = 30_000;

/**
 * Sends a GET, or a POST of `body`. Bodies are in hex. Resolves without a status if that fails.
 * @param {string} url @param {string | null} body @param {number} bytesMax @param {AbortSignal} signal
 */
export async function fetchBounded(url, body, bytesMax, signal) {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const timer = setTimeout(abort, TIMEOUT_MS);
  signal.addEventListener('abort', abort);
  try {
    const response = await fetch(url, {
      ...(body && { method: 'POST', body: Uint8Array.fromHex(body) }),
      credentials: 'omit',
      redirect: 'error',
      referrerPolicy: 'no-referrer',
      signal: controller.signal,
    });
    let hex = '';
    for (const reader = response.body?.getReader(); reader && hex.length <= 2 * bytesMax; ) {
      const { done, value } = await reader.read();
      if (done) break;
      hex += value.toHex();
    }
    return { status: response.status, body: hex };
  } catch {
    return {};
  } finally {
    clearTimeout(timer);
    abort();
  }
}
