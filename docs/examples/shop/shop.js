// The service `shop`, which calls `prices`. It knows nothing of Rollcall.

import { createServer } from 'node:http';

const server = createServer(async (request, response) => {
  if (request.url === '/healthz') return response.end('ok');
  const answer = await fetch(`${process.env.PRICES_URL}/items/7`).catch(() => undefined);
  if (answer?.ok) response.end(`sold one item for ${await answer.text()}\n`);
  else response.writeHead(502).end('prices is not available\n');
}).listen(process.env.PORT);
process.once('SIGTERM', () => server.close());
