// Measures what a pod stores for an identity or space, and stores attachments.

import { createHash, randomBytes } from 'node:crypto';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** The bytes of the journals and the packs in a pod's folder, or in one of its subfolders. */
export function stored(pod, ...subfolder) {
  const [root, sizes] = [join(pod.dir, ...subfolder), { journal: 0, packs: 0 }];
  for (const path of readdirSync(root, { recursive: true })) {
    const kind = path.endsWith('.pack') ? 'packs' : path.endsWith('.car') && 'journal';
    if (kind) sizes[kind] += statSync(join(root, path), { throwIfNoEntry: false })?.size ?? 0;
  }
  return sizes;
}

/** Stores random bytes as an attachment, and returns them with their reference. */
export async function storeNoise(pod, length, space) {
  const [from, bytes] = [join(pod.home, 'noise.bin'), randomBytes(length)];
  writeFileSync(from, bytes);
  const sha256 = createHash('sha256').update(bytes).digest('hex');
  const source = { from, bytes: length, sha256, media_type: 'image/png', name: 'a.png', space };
  return { bytes, file: (await pod.ask('file.store', source)).reference };
}
