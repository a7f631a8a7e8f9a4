import test from 'ava';
import { AwaitedAddresses } from '../../../../common/port/listener/awaited-addresses.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { TaskList } from '../../../../common/runtime/tasks/task-list.ts';
import { ProblemList } from '../../../../registry/records/nodes/problem-list.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

test('a missing address is logged once, and published until it has been there or is no longer wanted', async (t) => {
  const [clock, log, tasks, own] = [new SimulatedClock(), new RecordingLogger(), new TaskList(), new Set<string>()];
  const hasAddress = async (address: string) => own.has(address);
  const awaited = new AwaitedAddresses({
    clock,
    log,
    tasks,
    random: seededRandom(1),
    hasAddress,
    flagOf: () => '--to',
  });
  const add = (host: string) => awaited.add({ host, port: 53 }, host);
  const published = () => new ProblemList(tasks).bySubject.get('tasks')?.join() ?? '';
  const warnings = () => log.lines.filter(({ level }) => level === 'warn').length;
  add('10.88.0.1');
  await awaited.start();
  await clock.runFor(600_000);
  t.is(warnings(), 1);
  add('10.99.0.1');
  await clock.runFor(60_000);
  t.regex(published(), /address of --to 10.88.0.1:53, --to 10.99.0.1:53$/);
  own.add('10.88.0.1');
  await clock.runFor(10_000);
  own.clear();
  add('10.88.0.1');
  await clock.runFor(10_000);
  t.regex(published(), /address of --to 10.99.0.1:53$/);
  awaited.delete({ host: '10.99.0.1', port: 53 });
  await clock.runFor(10_000);
  t.deepEqual([published(), warnings(), clock.pendingTimers], ['', 2, 0]);
});
