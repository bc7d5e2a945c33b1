// Reads URLs with @helia/verified-fetch, and prints each status and hash.
// The client has no libp2p stack and no default servers: it contacts only those given here.

import { withHTTP } from '@helia/http';
import { createVerifiedFetchWithHelia } from '@helia/verified-fetch';
import { createHeliaLight } from 'helia';
import { hash } from 'node:crypto';

const results = [];
for (const { url, headers, routers } of JSON.parse(process.argv[2])) {
  const local = { allowInsecure: true, allowLocal: true };
  const helia = withHTTP(createHeliaLight(), { delegatedRouters: routers, recursiveGateways: [], ...local });
  const verifiedFetch = await createVerifiedFetchWithHelia(await helia.start());
  try {
    const response = await verifiedFetch(url, { headers, ...local });
    const body = Buffer.from(await response.arrayBuffer());
    results.push(response.ok ? `${response.status} ${hash('sha256', body)}` : `error ${response.status} ${body}`);
  } catch (error) {
    results.push(`error ${error}`);
  }
}
process.stdout.write(JSON.stringify(results), () => process.exit(0));
