// Programs that compete for locks and semaphores, and run a job while they hold one. Each attempt has a
// new session of a random kind. An operator sometimes ends a job on purpose. job-invariants.ts judges.

import type { Random } from '../../../../common/runtime/random.ts';
import type { ApiHost } from './api-host.ts';
import { lock, type Program, renewPeriodically, semaphore } from './go-client.ts';
import type { Job, JobInvariants, Resource } from './job-invariants.ts';
import { pick, type World } from './world.ts';

export const resources: readonly Resource[] = [
  { name: 'jobs/backup', limit: 1 },
  { name: 'jobs/report', limit: 1 },
  { name: 'workers', limit: 2 },
];

const sessionKinds = [
  { ttlSeconds: 10 },
  { ttlSeconds: 10 },
  { ttlSeconds: 15 },
  { ttlSeconds: 0 },
  { ttlSeconds: 0, check: 'own' },
  { ttlSeconds: 10, check: 'own' },
  { ttlSeconds: 0, check: 'external' },
  { ttlSeconds: 3_600, check: 'external' },
] as const;
type SessionKind = { readonly ttlSeconds: number; readonly check?: 'own' | 'external' };

/** Most jobs outlast a session and its lock delay. */
const workMs = [3_000, 20_000, 90_000, 90_000];
const restMs = 3_000;
/** The default of the library, and that of `consul lock`. */
const monitorRetries = [0, 3];

export class Jobs {
  readonly #world: World;
  readonly #invariants: JobInvariants;
  readonly #random: Random;
  #checks = 0;

  constructor(world: World, invariants: JobInvariants, random: Random) {
    this.#world = world;
    this.#invariants = invariants;
    this.#random = random;
  }

  /** Each resource gets one contender more than it admits. */
  start(): void {
    const { hosts } = this.#world;
    let count = 0;
    for (const resource of resources) {
      for (let at = 0; at <= resource.limit; at++) void this.#contend(hosts[count++ % hosts.length]!, resource);
    }
    void this.#watchSessions(pick(this.#random, hosts));
  }

  /** Destroys the session, fails its check or deletes its key, through this host if any host will do. */
  async endOnPurpose(job: Job, through: ApiHost): Promise<void> {
    const { check, host } = job;
    if (check === undefined && this.#random.below(3) === 0) {
      const request = async (): Promise<boolean> => (await through.ask('DELETE', `kv/${job.key}`)).status === 200;
      return this.#invariants.orderDeletion(job.key, request);
    }
    job.isEndedOnPurpose = true;
    if (check === undefined) {
      await through.ask('PUT', `session/destroy/${job.session}`);
      return;
    }
    const { externalNode: Node, id } = check;
    const ways =
      Node === undefined
        ? [() => host.ask('PUT', `agent/check/fail/${id}`), () => host.ask('PUT', `agent/service/deregister/${id}`)]
        : [
            () => through.ask('PUT', 'catalog/register', externalNode(Node, 'critical')),
            () => through.ask('PUT', 'catalog/deregister', { Node, CheckID: id }),
            () => through.ask('PUT', 'catalog/deregister', { Node }),
          ];
    if ((await pick(this.#random, ways)()).status === 200) this.#invariants.checkFailed(job);
  }

  async #contend(host: ApiHost, resource: Resource): Promise<never> {
    const { sleep } = this.#world;
    // A session without a TTL would hold its lock for ever, so the next attempt first destroys it.
    const leftovers: string[] = [];
    for (;;) {
      await sleep(restMs * (0.2 + this.#random.next()));
      if (!host.hasPower) continue;
      await runOn(host, this.#world, (program) => this.#attempt(program, { host, resource, leftovers }));
      for (const job of this.#invariants.running.keys()) {
        if (job.host === host && !host.hasPower) this.#invariants.end(job, 'its machine has lost power');
      }
    }
  }

  async #attempt(
    program: Program,
    {
      host,
      leftovers,
      resource,
    }: { readonly host: ApiHost; readonly resource: Resource; readonly leftovers: string[] },
  ): Promise<void> {
    const random = this.#random;
    const destroy = async (): Promise<void> => {
      if (leftovers.length > 0 && (await program.ask('PUT', `session/destroy/${leftovers[0]}`)).status === 200)
        leftovers.pop();
    };
    await destroy();
    if (leftovers.length > 0) return;
    const kind: SessionKind = pick(random, sessionKinds);
    const isLock = resource.limit === 1;
    const hasDelay = isLock && random.below(3) > 0;
    const createdMs = program.nowMs();
    const check = await this.#registerCheck(program, kind);
    const created = await program.ask('PUT', 'session/create', {
      ...(kind.ttlSeconds > 0 && { TTL: `${kind.ttlSeconds}s` }),
      ...(isLock ? !hasDelay && { LockDelay: '1ms' } : { Behavior: 'delete' }),
      ...(check && { ServiceChecks: [{ ID: check.id }] }),
      ...(check?.externalNode && { Node: check.externalNode, NodeChecks: [] }),
    });
    if (created.status !== 200) return;
    const session: string = JSON.parse(created.text).ID;
    leftovers.push(session);
    const { limit, name } = resource;
    const claim = isLock ? lock(program, { key: name, session }) : semaphore(program, { prefix: name, limit, session });
    const { key } = claim;
    const job: Job = {
      host,
      resource,
      session,
      key,
      createdMs,
      check,
      hasDelay,
      isEndedOnPurpose: false,
      isAbandoned: false,
    };
    let isOver = false;
    const isWanted = (): boolean => !isOver;
    if (kind.ttlSeconds > 0) {
      void renewPeriodically(program, { id: session, ttlMs: 1_000 * kind.ttlSeconds, isWanted }).then(() => {
        job.isAbandoned = true;
      });
    }
    if (await claim.acquire()) {
      this.#invariants.begin(job);
      const work = program.sleep(pick(random, workMs) * (0.5 + random.next())).then(() => undefined);
      this.#invariants.end(job, await Promise.race([work, claim.monitor(pick(random, monitorRetries), isWanted)]));
      await claim.release();
    }
    isOver = true;
    await destroy();
  }

  /** Each check is new, so that no late request of an earlier attempt changes it. */
  async #registerCheck(program: Program, { check }: SessionKind): Promise<Job['check']> {
    if (check === undefined) return undefined;
    const name = `${check}-${++this.#checks}`;
    if (check === 'external') {
      await program.ask('PUT', 'catalog/register', externalNode(name, 'passing'));
      return { id: 'up', externalNode: name };
    }
    const Check = { CheckID: name, TTL: '1h', Status: 'passing' };
    await program.ask('PUT', 'agent/service/register', { ID: name, Name: 'worker', Check });
    return { id: name, externalNode: undefined };
  }

  /** Gives the host a wait on sessions, which must end as those on keys do. A list of all would make it their judge. */
  async #watchSessions(host: ApiHost): Promise<never> {
    for (let index = 0; ; await this.#world.sleep(restMs))
      ({ index } = await host.ask('GET', `session/node/${host.name}?index=${index}`));
  }
}

function externalNode(Node: string, Status: string): object {
  const Check = { CheckID: 'up', Name: 'up', Status, ServiceID: 'replica' };
  return { Node, Address: '10.0.1.2', Service: { Service: 'replica' }, Check };
}

/** Resolves when the program has ended, or its machine has lost power. */
function runOn(host: ApiHost, { sleep, timeline }: World, main: (program: Program) => Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const end = (): void => {
      host.onPowerLoss.delete(end);
      resolve();
    };
    const whileAlive = <T>(value: T): T | Promise<T> => (host.onPowerLoss.has(end) ? value : new Promise(() => {}));
    host.onPowerLoss.add(end);
    main({
      ask: (...request) => host.ask(...request).then(whileAlive),
      sleep: (ms) => sleep(ms).then(whileAlive),
      nowMs: () => timeline.nowMs,
    }).then(end, reject);
  });
}
