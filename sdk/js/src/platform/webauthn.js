// Secrets from passkeys, through WebAuthn's PRF extension. No server verifies a signature, so the
// challenges are random.

import { RhizomeError } from '../error.js';

/** COSE's ES256, EdDSA and RS256. */
const ALGORITHMS = [-7, -8, -257];

const random = () => crypto.getRandomValues(new Uint8Array(32));

/**
 * Creates a discoverable passkey, and returns its PRF output for `input`.
 * @param {string} name @param {BufferSource} input
 */
export async function createSecret(name, input) {
  const credential = await prompt(() => navigator.credentials.create({
    publicKey: {
      challenge: random(),
      rp: { name: location.hostname },
      // With a repeated user id, the authenticator would overwrite a passkey that is in use.
      user: { id: random(), name, displayName: name },
      pubKeyCredParams: ALGORITHMS.map((alg) => ({ type: 'public-key', alg })),
      authenticatorSelection: { residentKey: 'required', userVerification: 'required' },
      extensions: { prf: { eval: { first: input } } },
    },
  }));
  const { prf } = credential.getClientExtensionResults();
  if (!prf?.enabled && !prf?.results) throw unsupported();
  // Some authenticators evaluate the PRF only in an assertion.
  return prf.results?.first ?? getSecret(input, credential.rawId);
}

/**
 * The PRF output of the passkey `id`, or of one that the user picks.
 * @param {BufferSource} input @param {BufferSource} [id]
 */
export async function getSecret(input, id) {
  const credential = await prompt(() => navigator.credentials.get({
    publicKey: {
      challenge: random(),
      allowCredentials: id ? [{ type: 'public-key', id }] : [],
      userVerification: 'required',
      extensions: { prf: { eval: { first: input } } },
    },
  }));
  const secret = credential.getClientExtensionResults().prf?.results?.first;
  if (!secret) throw unsupported();
  return secret;
}

/** @param {() => Promise<Credential | null>} request */
async function prompt(request) {
  if (!globalThis.PublicKeyCredential) throw unsupported();
  try {
    return /** @type {PublicKeyCredential} */ (await request());
  } catch (error) {
    const { name, message } = /** @type {Error} */ (error);
    if (name !== 'NotAllowedError') throw RhizomeError.precondition(`passkey failed: ${message}`);
    throw new RhizomeError({ code: 'cancelled', id: 'RZ-0004', message: 'no passkey was chosen' });
  }
}

function unsupported() {
  const message = 'this browser or authenticator does not support passkeys with the PRF extension';
  const hint = 'use the recovery words';
  return new RhizomeError({ code: 'unimplemented', id: 'RZ-0005', message, hint });
}
