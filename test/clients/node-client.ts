// `node-client.ts WAY COUNT DELAY_MS` calls the service with `fetch`: at its virtual name, or at an instance that a
// Consul library has listed for this request.

import Consul from 'consul';

const [way, count, delayMs] = process.argv.slice(2);
const consul = new Consul();

async function place(): Promise<string> {
  if (way === 'virtual') return 'web.virtual.rollcall.internal';
  const rows = await consul.health.service({ service: 'web', passing: true });
  const { Node, Service } = rows[Math.floor(Math.random() * rows.length)];
  return `${Service.Address || Node.Address}:${Service.Port}`;
}

async function call(): Promise<string> {
  const response = await fetch(`http://${await place()}/${delayMs}`, { method: 'POST' });
  const body = await response.text();
  return response.ok ? body : `error: ${response.status}`;
}

for (let left = Number(count); left > 0; left--) {
  console.log(await call().catch((error) => `error: ${error.cause?.code ?? error.message}`));
}
