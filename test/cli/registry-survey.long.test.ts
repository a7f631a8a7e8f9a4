// Commands that count most services from their keys print the same as when they read every value.

import test from 'ava';
import { seededRandom } from '../../common/runtime/random.ts';
import { batchKey } from '../../registry/records/journal/journal-batch.ts';
import { summaryRecord } from '../../registry/records/keeper/instance-summary.ts';
import { eventually } from '../harness/eventually.ts';
import { freePorts } from '../harness/free-ports.ts';
import { startRollcall } from '../harness/rollcall.ts';
import { startCoreNode } from './core-node.ts';
import { runToEnd } from './verb-run.ts';

const commands = ['service list', 'node list', 'node show n1', 'explain', 'service callers --unused 1d'];

test('with a summary of any age, overviews are those of the whole registry', async (t) => {
  const endpoint = await startCoreNode(t);
  const run = (words) => runToEnd([`--endpoints=${endpoint}`, ...words.split(' ')]);
  const call = async (path, fields) => {
    const body = Object.fromEntries(Object.entries(fields).map(([name, text]) => [name, btoa(text)]));
    return (await fetch(`http://${endpoint}/v3/kv/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
  };
  const keyOf = (service, at) => `/rollcall/services/${service}/n${at}~i${at}~0`;
  const value = (fields) => JSON.stringify({ address: '10.0.0.1', port: 80, ...fields });
  const put = (service, at, fields) => call('put', { key: keyOf(service, at), value: value(fields) });
  const summary = async () => atob((await call('range', { key: summaryRecord.key() })).kvs?.[0].value ?? '');

  for (let at = 0; at < 120; at++) await Promise.all([put(`s${at}`, at % 5), put(`s${at}`, 5 + (at % 40))]);
  await put('s1', 1, { status: 'critical' });
  await put('s2', 2, { status: 'warning', servesWarning: true });
  await put('s3', 3, { port: 'none' });
  await Promise.all([put('db_east', 1), put('db-east', 2), put('S4', 3), put('hidden', 1, { tags: ['v1'] })]);
  await call('put', { key: '/rollcall/services/s5/own-slot', value: value({ node: 'n1' }) });
  await call('put', { key: '/rollcall/services/no-slot', value: value() });
  const [port] = await freePorts(1);
  const keeper = await startRollcall(t, ['agent', `--endpoints=${endpoint}`, `--http-addr=${port}`]);
  const written = await eventually('a summary', async () => (await summary()) || undefined);
  t.deepEqual(JSON.parse(written).others, ['no-slot', 's1/n1~i1~0', 's2/n2~i2~0', 's3/n3~i3~0', 's5/own-slot']);

  await keeper.end('SIGTERM');
  const random = seededRandom(7);
  const some = () => `s${10 + Math.floor(random.next() * 100)}`;
  const journal = (service, entries) => {
    const atMs = Date.now();
    const dated = entries.map((entry, at) => ({ at: atMs - entries.length + at, service, revision: 1, ...entry }));
    return call('put', { key: batchKey(Date.now()), value: JSON.stringify({ through: 1, entries: dated }) });
  };
  const flap = (before, after) => ({ event: 'status', name: 'i1', slot: 'n1~i1~0', before, after });
  const flaps = Array.from({ length: 5 }, () => [flap('passing', 'critical'), flap('critical', 'passing')]);
  const changes = [
    () => {},
    () => Promise.all([put(some(), 1, { status: 'critical' }), put('s1', 1), put('new', 1)]),
    () => Promise.all([call('deleterange', { key: keyOf('s8', 3) }), put('s9', 4, { address: '' })]),
    () => call('put', { key: '/rollcall/registry/drained-nodes/n17', value: '{}' }),
    () => call('put', { key: '/rollcall/registry/drained/s20/n0~i0~0', value: '{}' }),
    () => journal('s40', [{ event: 'expired', before: 'passing', name: 'i99', slot: 'n1~i99~0' }]),
    () => journal('s41', flaps.flat()),
    () => run('service split hidden v1=0 v2=100 --force'),
  ];
  const outputs = () =>
    Promise.all(commands.map(async (words) => (await run(words)).stdout.replace(/Reports go .*/, '')));
  const lists = new Set();
  for (const change of changes) {
    await change();
    await call('put', { key: summaryRecord.key(), value: written });
    const surveyed = await outputs();
    await call('deleterange', { key: summaryRecord.key() });
    t.deepEqual(surveyed, await outputs());
    lists.add(surveyed[0]);
  }
  t.is(lists.size, changes.length);

  // The summary is really used: one that lies is believed.
  const through = (await put('s30', 0, { status: 'critical' })).header.revision;
  await call('put', { key: summaryRecord.key(), value: JSON.stringify({ ...JSON.parse(written), through: +through }) });
  t.regex((await run('service list')).stdout, /^s30 +2 +2 +-$/m);

  // One from another cluster is believed neither by commands nor by the next keeper.
  for (const copied of [{ through: +through, cluster: 'abc' }, { through: 1_000_000 }]) {
    const foreign = JSON.stringify({ ...JSON.parse(written), ...copied });
    await call('put', { key: summaryRecord.key(), value: foreign });
    t.regex((await run('service list')).stdout, /^s30 +1 +2 /m);
  }
  await startRollcall(t, ['agent', `--endpoints=${endpoint}`, `--http-addr=${port}`]);
  t.true(await eventually('a new summary', async () => (await summary()).includes('"s30/n0~i0~0"')));
});
