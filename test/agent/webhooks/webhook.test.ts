import { createHmac } from 'node:crypto';
import test from 'ava';
import { Webhook } from '../../../agent/webhooks/webhook.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { TaskList } from '../../../common/runtime/tasks/task-list.ts';
import { type JournalEntry, journalEntry } from '../../../registry/records/journal/journal-entry.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';

function receiver(answer: (attempt: number) => number) {
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  const got: { body: string; headers: Readonly<Record<string, string>> }[] = [];
  const done: number[] = [];
  const tasks = new TaskList();
  const webhook = new Webhook({
    tasks,
    url: 'http://user:secret@hooks.example/token',
    words: ['critical', 'expired'],
    secret: 'key',
    node: 'host-a',
    clock,
    random: seededRandom(1),
    log,
    onDone: (writtenMs) => done.push(writtenMs),
    post: async (_, body, headers) => {
      got.push({ body, headers });
      const status = answer(got.length);
      if (status === 0) throw new Error('connection refused');
      return status;
    },
  });
  return { clock, log, got, done, webhook, tasks };
}

function failure(name: string, revision: number): JournalEntry {
  const states = {
    before: { status: 'passing', isServing: true },
    after: { status: 'critical', isServing: false },
  } as const;
  return journalEntry({
    atMs: revision,
    revision,
    event: 'status',
    kind: 'instance',
    service: 'web',
    name,
    slot: name,
    ...states,
  });
}

test('a webhook gets the chosen events, signed, again after failures, and merged meanwhile', async (t) => {
  const { clock, got, done, webhook } = receiver((attempt) => (attempt === 1 ? 0 : attempt === 2 ? 503 : 200));
  webhook.add([failure('web-1', 5), journalEntry({ atMs: 5, event: 'registered', kind: 'node', name: 'host-b' })], 10);
  await clock.runFor(1);
  for (let revision = 6; revision < 1_006; revision++) webhook.add([failure('web-2', revision)], 10 + revision);
  await clock.runFor(20_000);
  const requests = got.map(({ body }) => (JSON.parse(body) as { entries: JournalEntry[] }).entries);
  t.deepEqual(
    requests.map((entries) => entries.map(({ name, count }) => [name, count])),
    [[['web-1', 1]], [['web-1', 1]], [['web-1', 1]], [['web-2', 1_000]]],
  );
  const { body, headers } = got[0]!;
  t.is(headers['x-rollcall-signature'], `sha256=${createHmac('sha256', 'key').update(body).digest('hex')}`);
  t.deepEqual(done, [10, 1_015]);
  webhook.close();
  t.is(clock.pendingTimers, 0);
});

test('a receiver that is away for a day gets the events when it is back', async (t) => {
  for (const away of [0, 408, 429, 502, 503, 504]) {
    let status = away;
    const { clock, got, done, webhook } = receiver(() => status);
    webhook.add([failure('web-1', 5)], 10);
    await clock.runFor(86_400_000);
    t.deepEqual(done, [], `status ${away}`);
    status = 200;
    await clock.runFor(120_000);
    t.deepEqual(done, [10]);
    t.like(JSON.parse(got.at(-1)!.body).entries, [{ name: 'web-1' }]);
    webhook.close();
  }
});

test('a receiver that refuses a request loses its events, with one line in the log', async (t) => {
  for (const status of [404, 500]) {
    const { clock, log, got, done, webhook } = receiver(() => status);
    webhook.add([failure('web-1', 5)], 10);
    await clock.runFor(3_600_000);
    t.is(got.length, status === 404 ? 1 : 14);
    t.deepEqual(done, [10]);
    const errors = log.lines.filter(({ level }) => level === 'error');
    t.is(errors.length, 1);
    t.false(JSON.stringify(log.lines).includes('secret'), 'the password of the URL');
    webhook.close();
  }
});

test('a webhook that drops its events fails until it has delivered one', async (t) => {
  for (const refusal of [400, 0]) {
    let status = refusal;
    const { clock, log, tasks, webhook } = receiver(() => status);
    const beganMs = clock.wallMs();
    for (const revision of [1, 2]) {
      webhook.add([failure('a', revision)], revision);
      await clock.runFor(3_600_000);
    }
    t.like(tasks.problems(), [{ task: 'deliver events to a webhook', sinceMs: beganMs }]);
    t.false(log.lines.some(({ level }) => level === 'info'));
    status = 200;
    webhook.add([failure('a', 3)], 3);
    await clock.runFor(120_000);
    t.deepEqual(tasks.problems(), []);
  }
});
