// The service "shop": it registers with the local agent, calls the service "prices",
// and shuts down without losing a request.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import Consul from 'consul';

const port = Number(process.env.PORT ?? 9001);
const id = `shop-${port}`;
const agent = process.env.CONSUL_HTTP_ADDR ?? '127.0.0.1:8500';
const consul = new Consul({
  baseUrl: `${agent.includes('://') ? '' : 'http://'}${agent}/v1`,
  defaults: { timeout: 5000, token: process.env.CONSUL_HTTP_TOKEN },
});

async function fetchPrice() {
  const instances = await consul.health.service({ service: 'prices', passing: true });
  if (instances.length === 0) throw new Error('prices has no healthy instance');
  const { Node, Service } = instances[Math.floor(Math.random() * instances.length)];
  // A service without an address of its own has the address of its node.
  const url = `http://${Service.Address || Node.Address}:${Service.Port}/`;
  const response = await fetch(url, { signal: AbortSignal.timeout(10_000) });
  if (!response.ok) throw new Error(`prices answered with status ${response.status}`);
  return response.text();
}

const server = createServer(async (request, response) => {
  if (request.url === '/health') return response.end('ok\n');
  if (request.method !== 'POST' || request.url !== '/orders') return response.writeHead(404).end();
  try {
    response.end(`${id} sold one item for ${await fetchPrice()}\n`);
  } catch (error) {
    response.writeHead(502).end(`${error.message}\n`);
  }
});

const stopping = Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
await once(server.listen(port), 'listening');
await consul.agent.service.register({
  name: 'shop',
  id,
  port,
  check: { http: `http://127.0.0.1:${port}/health`, interval: '5s', deregistercriticalserviceafter: '10m' },
});

await stopping;
await consul.agent.service.deregister(id).catch(console.error);
await sleep(6000); // Clients may cache a DNS answer for 5 s.
server.close(); // The process exits when the open requests have finished.
