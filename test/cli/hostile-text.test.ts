// Any client that may write to the registry chooses names and values. No verb may print them in a
// form that a terminal would obey.

import test from 'ava';
import { networkClient } from '../../common/client/network-client.ts';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import { silentLogger } from '../../common/log.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import { PutRequest } from '../../common/wire/api/generated/messages.ts';
import { eventually } from '../harness/eventually.ts';
import { startCoreNode } from './core-node.ts';
import { RunningVerb, runToEnd } from './verb-run.ts';

const hostile = '\u001b[2J\u009b31m\u007f\u202e\r\nfake  10.0.0.1:80  passing';
/**
 * The UTF-8 that a terminal receives, one character per byte. Everything except line ends and tabs
 * must be visible or harmless.
 */
const obeyed = /[^\n\t -~\x80-\xff]|\xc2[\x80-\x9f]|\xe2\x80[\xa8-\xae]/;

test('no verb prints terminal escapes or forged lines from the registry', async (t) => {
  const endpoint = await startCoreNode(t);
  const client = networkClient({ endpoints: [endpoint], clock: realClock, random: systemRandom, log: silentLogger });
  t.teardown(() => client.close());
  const put = (key: string, value: unknown) => {
    const text = typeof value === 'string' ? value : JSON.stringify(value);
    return client.put(PutRequest.create({ key: Buffer.from(key), value: Buffer.from(text) }), outgoingCall());
  };
  const check = { id: hostile, status: 'critical', output: hostile };
  await put('/rollcall/services/web/w1', { address: '10.0.0.1', port: 80, tags: [hostile], node: hostile });
  await put('/rollcall/services/web/w2', { address: hostile, port: 80, status: 'critical', checks: [check] });
  await put(`/rollcall/services/web/${hostile}`, `no instance ${hostile}`);
  await put(`/rollcall/services/${hostile}/x`, '10.0.0.1:80');

  const run = (...argv: string[]) => runToEnd(['--endpoints', endpoint, ...argv]);
  const lines = async (...argv: string[]): Promise<number> => {
    const { stdout, stderr } = await run(...argv);
    t.notRegex(stdout + stderr, obeyed, argv.join(' '));
    return stdout.split('\n').length - 1;
  };
  t.is(await lines('service', 'show', 'web'), 4);
  await lines('service', 'show', 'web', '-w', 'table');
  t.is(await lines('service', 'show', 'web', '-w', 'json'), 1);
  await lines('service', 'list');
  await lines('service', 'resolve', 'web');
  await lines('service', 'resolve', hostile);
  await lines('service', 'deregister', 'web', hostile);
  await lines('user', 'add', '--no-password', hostile);
  await lines('user', 'list');
  await lines('role', 'add', hostile);
  await lines('role', 'list');
  await lines('role', 'get', hostile);
  await lines('lease', 'revoke', hostile);
  await lines(hostile);

  const printing = async (...argv: string[]): Promise<RunningVerb> => {
    const verb = new RunningVerb(['--endpoints', endpoint, ...argv]);
    await eventually(`${argv[0]} prints`, () => verb.stdout.endsWith('\n'));
    t.notRegex(verb.stdout, obeyed);
    return verb;
  };
  // With the name of the election, the lock would wait for the leader.
  const started = [await printing('elect', hostile, hostile), await printing('elect', '-l', hostile)];
  for (const verb of [...started, await printing('lock', `${hostile}-lock`)]) {
    verb.interrupt();
    await verb.done;
  }
});

test('get and watch hand out values octet by octet, as etcdctl does', async (t) => {
  const endpoint = await startCoreNode(t);
  const run = (...argv: string[]) => runToEnd(['--endpoints', endpoint, ...argv]);
  await run('put', 'a', hostile);
  const { stdout } = await run('get', 'a', '--print-value-only');
  t.is(stdout, Buffer.from(`${hostile}\n`).toString('latin1'));
});
