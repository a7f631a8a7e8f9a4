import test from 'ava';
import type { ProcessShell } from '../../bin/process-shell.ts';
import { noticeEveryMs, sameSignalMs, stopMsMax, supervise } from '../../bin/supervise.ts';
import { type Logger, silentLogger } from '../../common/log.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import { realClock } from '../../common/runtime/real-clock.ts';
import { type Readiness, type RunningRole, StartError, type StopSignal } from '../../common/runtime/role.ts';
import { RecordingLogger } from '../harness/recording-logger.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

class FakeShell implements ProcessShell {
  readonly env = {};
  printed = '';
  readonly exits: number[] = [];
  signal: (signal: StopSignal) => void = () => {};
  hangUp: () => void = () => {};

  print(text: string): 0 {
    this.printed += text;
    return 0;
  }
  onStopSignal(listener: (signal: StopSignal) => void): void {
    this.signal = listener;
  }
  onReloadSignal(listener: () => void): void {
    this.hangUp = listener;
  }
  exit(code: number): void {
    this.exits.push(code);
  }
}

interface Stage {
  readonly shell: FakeShell;
  readonly role: RunningRole;
  readonly end: Promise<number>;
  readonly events: string[];
  /** Resolves when the role has been announced. */
  readonly announced: Promise<void>;
  fail(error: Error): void;
  finishStop(): void;
}

function stage(
  options: {
    clock?: Clock;
    log?: Logger;
    start?: () => Promise<RunningRole>;
    reload?: () => Promise<void>;
    readiness?: Readiness;
    deregistersOn?: readonly StopSignal[];
  } = {},
): Stage {
  const shell = new FakeShell();
  const events: string[] = [];
  let fail: (error: Error) => void = () => {};
  let finishStop: () => void = () => {};
  const stopped = new Promise<void>((resolve) => {
    finishStop = resolve;
  });
  const role: RunningRole = {
    addresses: ['somewhere'],
    failed: new Promise((resolve) => {
      fail = resolve;
    }),
    stop: () => {
      events.push('stop');
      return stopped;
    },
    ...(options.reload === undefined ? {} : { reload: options.reload }),
    ...(options.readiness === undefined ? {} : { readiness: options.readiness }),
  };
  let announce: () => void = () => {};
  const announced = new Promise<void>((resolve) => {
    announce = resolve;
  });
  const end = supervise({
    start: options.start ?? (() => Promise.resolve(role)),
    announce: () => {
      events.push('ready');
      announce();
    },
    deregistersOn: options.deregistersOn ?? [],
    shell,
    log: options.log ?? silentLogger,
    clock: options.clock ?? realClock,
  });
  return { shell, role, end, events, announced, fail: (error) => fail(error), finishStop: () => finishStop() };
}

test('the first signal stops cleanly and ends with 0', async (t) => {
  const { shell, end, events, announced, finishStop } = stage();
  await announced;
  shell.signal('SIGTERM');
  finishStop();
  t.is(await end, 0);
  t.deepEqual(events, ['ready', 'stop']);
  t.deepEqual(shell.exits, []);
});

test('a second signal leaves at once, unless it is the echo of the first', async (t) => {
  let nowMs = 1000;
  const { shell, end, announced, finishStop } = stage({ clock: { ...realClock, monotonicMs: () => nowMs } });
  await announced;
  shell.signal('SIGINT');
  nowMs += sameSignalMs;
  shell.signal('SIGINT');
  t.deepEqual(shell.exits, []);
  nowMs += 1;
  shell.signal('SIGTERM');
  t.deepEqual(shell.exits, [143]);
  finishStop();
  await end;
});

test('a signal before the role is ready ends without waiting for it', async (t) => {
  const { shell, end, events } = stage({ start: () => new Promise(() => {}) });
  shell.signal('SIGTERM');
  t.is(await end, 0);
  t.deepEqual(events, []);
});

test('a role that deregisters on a signal finishes its start, and is stopped without being announced', async (t) => {
  const starting: Stage = stage({
    deregistersOn: ['SIGINT'],
    start: () => new Promise((resolve) => setImmediate(() => resolve(starting.role))),
  });
  starting.shell.signal('SIGINT');
  starting.finishStop();
  t.is(await starting.end, 0);
  t.deepEqual(starting.events, ['stop']);
});

test('a start that hangs does not keep such a role from ending', async (t) => {
  const clock = new SimulatedClock();
  const { shell, end } = stage({ clock, deregistersOn: ['SIGINT'], start: () => new Promise(() => {}) });
  shell.signal('SIGINT');
  t.is(await clock.outcome(end), 0);
});

test('a role is announced once it is ready, and says now and then what it waits for until then', async (t) => {
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  let reach = (): void => {};
  const reached = new Promise<void>((resolve) => {
    reach = resolve;
  });
  const { shell, end, events, finishStop } = stage({ clock, log, readiness: { reached, waitsFor: 'the others' } });
  await clock.runFor(noticeEveryMs * 2);
  t.deepEqual(events, []);
  t.deepEqual(
    log.lines.map(({ message }) => message),
    ['not ready yet: waiting for the others', 'not ready yet: waiting for the others'],
  );
  reach();
  await clock.settle();
  t.deepEqual(events, ['ready']);
  t.is(clock.pendingTimers, 0);
  shell.signal('SIGTERM');
  finishStop();
  t.is(await end, 0);
});

test('a role that waits to be ready is stopped cleanly by a signal', async (t) => {
  const readiness = { reached: new Promise<void>(() => {}), waitsFor: 'the others' };
  const { shell, end, events, finishStop } = stage({ readiness });
  // Its listeners already accept connections.
  await new Promise(setImmediate);
  shell.signal('SIGTERM');
  finishStop();
  t.is(await end, 0);
  t.deepEqual(events, ['stop']);
});

test('a role that gives up is stopped and ends as a start error with its reason', async (t) => {
  const { end, events, announced, fail, finishStop } = stage();
  await announced;
  fail(new Error('fsync failed: EIO'));
  finishStop();
  const error = await t.throwsAsync(end, { instanceOf: StartError });
  t.is(error?.message, 'fsync failed: EIO');
  t.deepEqual(events, ['ready', 'stop']);
});

test('a start that fails is passed on as it is', async (t) => {
  const { end } = stage({ start: () => Promise.reject(new StartError('port 1 is taken')) });
  t.is((await t.throwsAsync(end, { instanceOf: StartError }))?.message, 'port 1 is taken');
});

test('a stop that does not end is given up after its bound', async (t) => {
  const waits: number[] = [];
  const clock: Clock = {
    ...realClock,
    after(delayMs, task) {
      waits.push(delayMs);
      queueMicrotask(task);
      return { cancel: () => {} };
    },
  };
  const { shell, end, announced } = stage({ clock });
  await announced;
  shell.signal('SIGTERM');
  t.is(await end, 1);
  t.deepEqual(waits, [stopMsMax]);
});

test('SIGHUP reloads where there is something to reload, and harms nowhere', async (t) => {
  let reloads = 0;
  const reloading = stage({
    reload: () => {
      reloads++;
      return Promise.reject(new Error('bad file'));
    },
  });
  await reloading.announced;
  reloading.shell.hangUp();
  const plain = stage();
  await plain.announced;
  plain.shell.hangUp();
  for (const { shell, end, finishStop } of [reloading, plain]) {
    shell.signal('SIGTERM');
    finishStop();
    t.is(await end, 0);
  }
  t.is(reloads, 1);
});
