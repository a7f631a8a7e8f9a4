// node test/dashboard/page/run-key-search.ts [--keys N]
//
// Measures a search of the view Keys that must compare every name, and the top level of the tree, on a core
// node and on a host. Meanwhile it reads one key from the core node again and again, to show any stall.

import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import { put } from '../../../common/wire/api/txn.ts';
import { entriesFolder } from '../../../dashboard/page/model/key-ids.ts';
import { kvRecords } from '../../../registry/records/kv/kv-records.ts';
import { TestCluster } from '../../harness/cluster.ts';
import { developerOptions } from '../../harness/developer-options.ts';
import { freePort } from '../../harness/free-ports.ts';
import { enterOwnNetwork } from '../../harness/own-network.ts';
import { startRollcall } from '../../harness/rollcall.ts';

await enterOwnNetwork();

const values = developerOptions('run-key-search [--keys N]', { keys: { type: 'string', default: '100000' } });
const ends: (() => void | Promise<void>)[] = [];
const scope = { teardown: (end: () => void | Promise<void>) => void ends.unshift(end) };

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return Math.round(performance.now() - startMs);
}

async function readAll(url: string): Promise<void> {
  for (let after = ''; after !== undefined;) {
    const response = await fetch(`${url}prefix=${entriesFolder}&after=${after}`);
    if (!response.ok) throw new Error(await response.text());
    after = (await response.json()).next;
  }
}

async function measure(url: string, core: string): Promise<string> {
  const readOne = async () => (await fetch(`${core}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ=="}' })).text();
  await readOne();
  const [runs, waits]: number[][] = [[], []];
  const probing = (async () => {
    while (runs.length < 7) waits.push(await timed(readOne));
  })();
  while (runs.length < 7) runs.push(await timed(() => readAll(url)));
  await probing;
  return `median ${runs.sort((a, b) => a - b)[3]} ms; another read waited at most ${Math.max(...waits)} ms`;
}

try {
  const cluster = await TestCluster.start(scope, 1);
  const client = cluster.client();
  for (let at = 0; at < Number(values.keys) / 100; at++) {
    const success = Array.from({ length: 100 }, (_, team) =>
      put(`${kvRecords.prefix}team-${team}/service-${at}/url`, 'x'),
    );
    await client.txn(TxnRequest.create({ success }), outgoingCall());
  }
  const core = cluster.endpoints[0]!.replace(/^(?!http)/, 'http://');
  const address = `127.0.0.1:${await freePort()}`;
  await startRollcall(scope, ['agent', `--endpoints=${core}`, `--http-addr=${address}`, '--advertise=127.0.0.1']);
  for (const [name, url] of Object.entries({ 'core node': core, host: `http://${address}` })) {
    console.log(`${name}, search: ${await measure(`${url}/ui/data/keys/search?words=url+service-777&`, core)}`);
    console.log(`${name}, 100 folders: ${await measure(`${url}/ui/data/keys?`, core)}`);
  }
} finally {
  for (const end of ends) await end();
}
