import test from 'ava';
import { memberTaskFindings, taskFindings } from '../../../../cli/doctor/task-findings.ts';
import { MetricsRegistry } from '../../../../common/metrics/metrics.ts';
import { registerTaskMetrics } from '../../../../common/metrics/task-metrics.ts';
import { seededRandom } from '../../../../common/runtime/random.ts';
import { Task, type TaskOptions, untilDone } from '../../../../common/runtime/tasks/task.ts';
import { TaskList } from '../../../../common/runtime/tasks/task-list.ts';
import { TransportError } from '../../../../common/wire/grpc/transport-error.ts';
import { parseTaskProblem, taskProblems } from '../../../../registry/records/nodes/problem-list.ts';
import { RecordingLogger } from '../../../harness/recording-logger.ts';
import { SimulatedClock } from '../../../harness/simulated-clock.ts';

const coded = (code: string, more = {}) => Object.assign(new Error(`${code} happened`), { code, ...more });

/** Each run takes 100 ms, and ends as `state` says at its end. */
function subject(options: Partial<TaskOptions> = {}) {
  const [clock, log, tasks] = [new SimulatedClock(), new RecordingLogger(), new TaskList()];
  const startMs = clock.monotonicMs();
  const state = { error: undefined as Error | undefined, result: undefined as number | undefined };
  const runs: number[] = [];
  const run = async () => {
    runs.push(clock.monotonicMs() - startMs);
    await new Promise<void>((resolve) => clock.after(100, resolve));
    if (state.error !== undefined) throw state.error;
    return state.result;
  };
  const environment = { clock, log, tasks, random: seededRandom(1) };
  const task = new Task(environment, { name: 'do it', run, ...options });
  const lines = () => log.lines.flatMap(({ level, message }) => (level === 'debug' ? [] : `${level}: ${message}`));
  return { ...environment, environment, lines, runs, state, task };
}

test('a task runs only when it is wanted, and one run serves all wishes before it', async (t) => {
  const { clock, runs, task } = subject();
  await clock.runFor(1_000);
  for (const withinMs of [5_000, 0, 2_000]) task.want(withinMs);
  await clock.runFor(50);
  task.want();
  task.want();
  await clock.runFor(60_000);
  t.deepEqual(runs, [1_000, 1_100]);
  t.true(task.isIdle);
  t.is(clock.pendingTimers, 0);
});

test('a run can ask for the next one, and limit how soon that comes', async (t) => {
  const { clock, runs, state, task } = subject();
  state.result = 1_000;
  task.want();
  await clock.runFor(1_500);
  task.rest(5_000);
  task.want();
  await clock.runFor(5_500);
  t.deepEqual(runs, [0, 1_100, 6_500]);
});

test('after failures the pauses grow to their limit, and only hurry cuts one short', async (t) => {
  const { clock, runs, state, task } = subject({ retry: { minMs: 1_000, maxMs: 8_000 } });
  state.error = coded('PERMISSION_DENIED');
  const wishes = clock.every(10, () => task.want());
  await clock.runFor(120_000);
  wishes.cancel();
  const pauses = runs.slice(1).map((atMs, index) => atMs - runs[index]! - 100);
  t.true(pauses[0]! >= 500 && pauses[0]! <= 1_000);
  t.true(pauses.slice(3).every((ms) => ms >= 4_000 && ms <= 8_000));
  state.error = undefined;
  task.hurry();
  await clock.runFor(250);
  t.is(task.failure, undefined);
});

test('the pause that a server asks for is kept, up to ten minutes', async (t) => {
  for (const [askedMs, pauseMs] of [
    [30_000, 30_000],
    [1e12, 600_000],
  ] as const) {
    const { clock, runs, state, task } = subject();
    state.error = new Error('wrapped', { cause: coded('HTTP_429', { retryAfterMs: askedMs }) });
    task.want();
    await clock.runFor(pauseMs + 150);
    t.deepEqual(runs, [0, pauseMs + 100]);
    t.is(task.failure?.code, 'HTTP_429');
  }
});

test('a failure is logged once and listed when it lasts, and so is its end', async (t) => {
  const { clock, lines, state, task, tasks } = subject();
  const metrics = new MetricsRegistry();
  registerTaskMetrics(metrics, { clock, tasks } as never);
  let changes = 0;
  tasks.onChange(() => changes++);
  state.error = coded('ENOSPC');
  task.want();
  await clock.runFor(5_000);
  t.deepEqual(taskProblems(tasks), []);
  await clock.runFor(55_100);
  const [problem] = taskProblems(tasks).map(parseTaskProblem);
  t.like(problem, { task: 'do it', code: 'ENOSPC', error: 'ENOSPC happened' });
  t.regex(
    taskFindings([{ name: 'a', problems: taskProblems(tasks) }], clock.wallMs())[0]!.text,
    /^a has been unable to do it for 1m/,
  );
  t.true(metrics.text().includes('rollcall_task_failing_seconds{error="ENOSPC",task="do it"} 60\n'));
  t.like(memberTaskFindings([{ member: 'core', text: metrics.text() }] as never, clock.wallMs()), [
    { state: 'warning', text: 'core has been unable to do it for 1m: ENOSPC' },
  ]);
  state.error = undefined;
  await clock.runFor(11_000);
  t.true(metrics.text().includes('rollcall_task_failing_seconds{error="",task="do it"} 0\n'));
  t.deepEqual([lines(), changes], [['warn: cannot do it; retrying', 'info: can do it again'], 2]);
});

test('an outage is logged only when it lasts, and is left out of the records', async (t) => {
  const { clock, lines, state, task, tasks } = subject();
  state.error = new TransportError('connection refused', true);
  task.want();
  await clock.runFor(5_000);
  t.deepEqual(lines(), []);
  await clock.runFor(60_000);
  t.deepEqual([lines().length, tasks.problems(), task.failure?.code], [1, [], 'UNAVAILABLE']);
});

test('a stop waits for the run in progress, and nothing runs after it', async (t) => {
  const { clock, lines, runs, state, task, tasks } = subject();
  state.error = coded('EIO');
  void task.runNow();
  const [second, idle, stopped] = [task.runNow(), task.idle(), task.stop()];
  t.true(task.signal.aborted);
  const beforeMs = clock.monotonicMs();
  await clock.outcome(Promise.all([second, idle, stopped]));
  t.true(clock.monotonicMs() >= beforeMs + 100);
  task.hurry();
  await clock.runFor(60_000);
  t.deepEqual([runs, lines(), tasks.all(), clock.pendingTimers], [[0], [], [], 0]);
});

test('finish makes one last run after the run in progress, and never rejects', async (t) => {
  const { clock, lines, runs, state, task } = subject();
  state.error = coded('EIO');
  void task.runNow();
  await clock.outcome(task.finish());
  t.deepEqual([runs, lines(), clock.pendingTimers], [[0, 100], ['warn: cannot do it'], 0]);
});

test('a task that is not ready waits until it is wanted again', async (t) => {
  let isReady = false;
  const { clock, runs, task } = subject({ isReady: () => isReady });
  task.want();
  await clock.runFor(1_000);
  isReady = true;
  task.want();
  await clock.outcome(task.idle());
  t.deepEqual(runs, [1_000]);
});

test('untilDone repeats a step until it works, or its time is over', async (t) => {
  const { clock, environment } = subject();
  let attempts = 0;
  const step = async () => (++attempts < 3 ? Promise.reject(coded('EIO')) : 'done');
  t.is(await clock.outcome(untilDone(environment, { name: 'step', isOver: () => false }, step)), 'done');
  attempts = 0;
  t.is(await clock.outcome(untilDone(environment, { name: 'step', isOver: () => attempts > 1 }, step)), undefined);
  t.deepEqual([environment.tasks.all().map(({ name }) => name), clock.pendingTimers], [['do it'], 0]);
});
