import test from 'ava';
import { DeferredStore, KeptSockets } from '../../../../common/port/listener/kept-sockets.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';

test('systemd keeps sockets only from the request of one process to the start of the next', async (t) => {
  const calls: string[] = [];
  const log = new RecordingLogger();
  const systemd = {
    add: (name: string, fd: number) => void calls.push(`add ${name}: ${fd}`),
    remove: (name: string) => void calls.push(`remove ${name}`),
  };
  const inherited = new Map([['tcp __1 1', 3]]);
  const store = new DeferredStore('/run/notify', inherited, async () => systemd);
  await store.takeOver(log);
  t.deepEqual(calls.splice(0), ['remove tcp __1 1']);
  const kept = new KeptSockets(store, inherited, log);
  await kept.open({ transport: 'tcp', host: '::1', port: 1 }, async (fd) => fd);
  await kept.open({ transport: 'tcp', host: '::1', port: 2 }, async () => 20);
  t.deepEqual(calls, []);
  await store.keep(log);
  t.deepEqual(calls, ['add tcp __1 1: 3', 'add tcp __1 2: 20']);
});
