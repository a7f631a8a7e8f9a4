// Clients that change a key, a service, a node and a prepared query, and clients that read them in
// each mode of consistency. Every change carries a unique mark, so an answer shows which changes it
// lacks. Its true age is the time from the first acknowledgement of one of those to the request.

import type { Random } from '../../../../common/runtime/random.ts';
import { journalRecords } from '../../../../registry/records/journal/journal-batch.ts';
import type { ApiHost } from './api-host.ts';
import { outageExcuses } from './excuses.ts';
import type { Reply } from './memory-port.ts';
import { apiRules, noticeMs, promptMs } from './rules.ts';
import { pick, type World } from './world.ts';

const subjects = ['key', 'service', 'node', 'query'] as const;
type Subject = (typeof subjects)[number];

const markPattern = /mark-(key|service|node|query)-\d+/g;
const changeEveryMs = 3_000;
const questions = 20;
const modes = ['', 'consistent', 'consistent', 'stale', 'max_stale=1s', 'max_stale=5s', 'max_stale=10s'];
/** Answers are judged this much later, when a change that they show is certainly in the store's log. */
const judgeAfterMs = 50;

export class AgedReads {
  /** Answers that lacked an acknowledged change. */
  oldAnswers = 0;
  readonly #world: World;
  readonly #random: Random;
  /** The marks of each subject, in the store's order. */
  readonly #marks: Record<Subject, string[]> = { key: [], service: [], node: [], query: [] };
  readonly #acknowledgedMs = new Map<string, number>();
  /** By host and path: the process that has answered it, and the index. */
  readonly #answered = new Map<string, { readonly process: unknown; readonly index: number }>();
  #queryId = '';
  #changes = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    world.store.listeners.push((_, changes) => {
      for (const { key, value = '' } of changes) {
        // Its entries repeat earlier tags.
        if (key.startsWith(journalRecords.prefix)) continue;
        for (const [mark, subject] of value.matchAll(markPattern)) this.#marks[subject as Subject].push(mark);
      }
    });
  }

  /** Resolves when all subjects exist. */
  async prepare(): Promise<void> {
    const host = this.#world.hosts[0]!;
    await host.ask('POST', 'query', { Name: 'to-db', Service: { Service: 'db' } });
    this.#queryId = JSON.parse((await host.ask('POST', 'query', { Name: 'moved', Service: { Service: 'x' } })).text).ID;
    for (const subject of subjects) await this.#change(subject, host);
  }

  start(): void {
    const [{ hosts }, random] = [this.#world, this.#random];
    this.#repeat(changeEveryMs, async () => {
      const subject = pick(random, subjects);
      await this.#change(subject, pick(random, hosts));
      // Only a read just after a change can show that a healthy host lags.
      await this.#read(subject, pick(random, hosts));
    });
    for (const host of hosts)
      this.#repeat(pick(random, [1_000, 3_000, 15_000]), () => this.#read(pick(random, subjects), host));
  }

  /** Changes every subject soon, through one of these hosts. A fault has just hidden that from somebody. */
  changeAll(through: readonly ApiHost[]): void {
    for (const subject of subjects) {
      const host = pick(this.#random, through);
      this.#world.timeline.after(this.#random.next() * promptMs, () => void this.#change(subject, host));
    }
  }

  /** Reads often while this host notices that it has lost the cluster. */
  question(host: ApiHost): void {
    for (let count = 0; count < questions; count++) {
      const subject = pick(this.#random, ['key', ...subjects] as const);
      this.#world.timeline.after(this.#random.next() * noticeMs, () => void this.#read(subject, host));
    }
  }

  #repeat(everyMs: number, task: () => Promise<void>): void {
    this.#world.timeline.after(2 * this.#random.next() * everyMs, () => {
      void task();
      this.#repeat(everyMs, task);
    });
  }

  async #change(subject: Subject, host: ApiHost): Promise<void> {
    const mark = `mark-${subject}-${++this.#changes}`;
    const Address = '10.0.1.1';
    const requests: Record<Subject, readonly [string, string | object]> = {
      key: ['kv/primary', mark],
      service: ['catalog/register', { Node: 'db-1', Address, Service: { Service: 'db', Port: 5432, Tags: [mark] } }],
      node: ['catalog/register', { Node: 'rack-1', Address, NodeMeta: { mark } }],
      query: [`query/${this.#queryId}`, { Name: 'moved', Service: { Service: mark } }],
    };
    const { status } = await host.ask('PUT', ...requests[subject]);
    if (status === 200) this.#acknowledgedMs.set(mark, this.#world.timeline.nowMs);
  }

  async #read(subject: Subject, host: ApiHost): Promise<void> {
    const [{ journal, judge, timeline }, random] = [this.#world, this.#random];
    const paths: Record<Subject, readonly string[]> = {
      key: ['kv/primary?raw&'],
      service: ['health/service/db?', 'catalog/service/db?', 'query/to-db/execute?', 'catalog/services?'],
      node: ['catalog/node/rack-1?', 'catalog/nodes?'],
      query: ['query/moved/execute?', 'query/moved/explain?', `query/${this.#queryId}?`],
    };
    const [path, mode] = [pick(random, paths[subject]), pick(random, modes)];
    const [{ process }, askedMs] = [host, timeline.nowMs];
    const last = this.#answered.get(host.name + path);
    const wait = random.below(6) === 0 && last !== undefined ? `&wait=1s&index=${last.index}` : '';
    const reply = await host.ask('GET', path + mode + wait);
    const tookMs = timeline.nowMs - askedMs;
    const what = `${host.name} answered ${path}${mode}${wait} of ${askedMs.toFixed(0)}`;
    // As in Consul, the definition of a query comes from the leader unless the client accepts stale data.
    const needsLeader = subject === 'key' || path.includes(this.#queryId);
    const isRunning =
      last?.process === process && host.process === process && host.isServing && host.freeze.calmMs > tookMs;
    if (subject !== 'key' && (mode === 'stale' || (mode === '' && !needsLeader))) {
      const isServed = reply.status === 200 && tookMs < promptMs + (wait === '' ? 0 : promptMs);
      const isExcused = journal.excuses.note(outageExcuses, !isServed && !isRunning && 'newOrFrozen');
      judge(
        apiRules.available,
        isServed || isExcused,
        () => `${what} with ${reply.status} after ${tookMs.toFixed(0)} ms`,
      );
    }
    if (reply.status !== 200 && reply.status !== 404) return;
    this.#answered.set(host.name + path, { process, index: reply.index });
    const isConsistent = mode === 'consistent' || (mode === '' && subject === 'key');
    timeline.after(judgeAfterMs, () => this.#checkAge(subject, reply, { askedMs, isConsistent, mode, what }));
  }

  #checkAge(
    subject: Subject,
    { lastContactMs, text }: Reply,
    read: { readonly askedMs: number; readonly isConsistent: boolean; readonly mode: string; readonly what: string },
  ): void {
    const { judge } = this.#world;
    const marks = this.#marks[subject];
    const shown = text.match(markPattern)?.find((mark) => mark.includes(subject)) ?? 'nothing';
    const lacking = marks.slice(marks.lastIndexOf(shown) + 1);
    const ageMs = Math.max(
      0,
      ...lacking.map((mark) => read.askedMs - (this.#acknowledgedMs.get(mark) ?? read.askedMs)),
    );
    if (ageMs === 0) return;
    this.oldAnswers++;
    const what = (): string =>
      `${read.what} with ${shown}, ${ageMs.toFixed(1)} ms old, and LastContact ${lastContactMs}`;
    const limitMs = 1_000 * Number(/max_stale=(\d+)s/.exec(read.mode)?.[1] ?? Number.POSITIVE_INFINITY);
    judge(apiRules.consistent, !read.isConsistent, what);
    judge(apiRules.maxStale, ageMs <= limitMs, what);
    judge(apiRules.age, ageMs <= lastContactMs, what);
  }
}
