// An HTTPS proxy on port 3128 that connects only to `pods.test:443`. It runs inside a test network.

import { createServer } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';

createServer()
  .on('connect', (request, client) => {
    if (request.url !== 'pods.test:443') return client.destroy();
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    return pipeline(client, connect(443, 'pods.test'), client, () => {});
  })
  .listen(3128, 'pods.test', () => process.stdout.write('listening\n'));
