// node test/outage/run-silent-agents.ts [--etcd] [--ttl S] [--silent S]: prints what a minute
// without any agent does to the answers, and how long dead instances stay in them.

import { developerOptions, wholeNumber } from '../harness/developer-options.ts';
import { Etcd } from '../harness/etcd.ts';
import { freePorts } from '../harness/free-ports.ts';
import { enterOwnNetwork } from '../harness/own-network.ts';
import { memoryDirectory, serverArgs, startRollcall } from '../harness/rollcall.ts';
import { silentAgents } from './silent-agents.ts';

await enterOwnNetwork();

const values = developerOptions('run-silent-agents [--etcd] [--ttl SECONDS] [--silent SECONDS]', {
  etcd: { type: 'boolean', default: false },
  ttl: { type: 'string', default: '15' },
  silent: { type: 'string', default: '60' },
});
const ends: (() => void | Promise<void>)[] = [];
const scope = { teardown: (end: () => void | Promise<void>) => void ends.unshift(end) };

async function endpoint(): Promise<string> {
  if (values.etcd) return (await Etcd.start(scope)).endpoint;
  const [client, peer] = await freePorts(2);
  await startRollcall(scope, serverArgs(memoryDirectory(scope), { client: client!, peer: peer! }));
  return `http://127.0.0.1:${client}`;
}

try {
  const leaseTtlSeconds = wholeNumber('ttl', values.ttl);
  const silentMs = 1000 * wholeNumber('silent', values.silent);
  const { dns, ...report } = await silentAgents(scope, { endpoint: await endpoint(), leaseTtlSeconds, silentMs });
  console.log(dns.stderr);
  console.log(report);
} finally {
  for (const end of ends) await end();
}
