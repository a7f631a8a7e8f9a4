// A year in a joined cluster. Services, instances, tags, hosts, tokens, locks and keys are replaced all the time,
// while their number stays the same. After the longest retention, nothing that is counted may grow.
//
// The machines work for half a minute, and then sleep for some days. Their timers and clocks see that time pass. Leases
// do not, so the simulator ends those that last for minutes.

import { anonymousToken } from '../../../access/acl/acl-records.ts';
import { writeAcls } from '../../../access/acl/acl-writes.ts';
import { coreUser } from '../../../access/etcd-roles/wanted-access.ts';
import type { JoinStore } from '../../../access/join/join-store.ts';
import { newGeneration } from '../../../access/trust/authority.ts';
import { prefixRange } from '../../../common/client/prefix-range.ts';
import { randomMark, seededRandom } from '../../../common/runtime/random.ts';
import { decorated } from '../../../common/wire/api/decorated-service.ts';
import * as m from '../../../common/wire/api/generated/messages.ts';
import { changeInstance } from '../../../dashboard/instance-actions.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import { changeKey } from '../../../registry/kv/key-changes.ts';
import { aclVersionRecord } from '../../../registry/records/access/acl-records.ts';
import { drainedTtlSeconds } from '../../../registry/records/drains/drained-instances.ts';
import { instanceRecords } from '../../../registry/records/instances/instance-value.ts';
import { dayMs } from '../../../registry/records/lifetimes.ts';
import { digestOf } from '../../../registry/records/names/token-digest.ts';
import { kindOf } from '../../../registry/records/record-kinds.ts';
import { retirementRecords } from '../../../registry/records/reports/empty-services.ts';
import { usageRecords } from '../../../registry/records/reports/usage-record.ts';
import { givenAuthority } from '../../../server/join/first-secrets.ts';
import { startSweep } from '../../../server/node/start-sweep.ts';
import { QuickTimeline } from '../edge/quick-timeline.ts';
import type { ExcuseCounts } from '../excuse-counts.ts';
import { asUser } from '../join/core.ts';
import type { Machine, World } from '../join/machine.ts';
import { Site } from '../join/site.ts';
import { demand, Journal, JournalLogger } from '../journal.ts';
import { SimulationFailure } from '../simulation.ts';
import { YearHost } from './host.ts';

/** The longest retention that this fleet meets is 35 days, and the host takes back rights only when it has many. */
const settledDay = 125;
const roundDays = 5;
const namesPerRound = 4;
/** The dashboard keeps its latest 1,000 edits, which this fleet does not reach. */
const bounded = new Set(['keys /rollcall-edits/']);

type Counts = Record<string, number>;

export interface YearOutcome {
  readonly events: number;
  readonly simulatedMs: number;
  readonly excuses: ExcuseCounts;
  /** The highest value of each count in the last third. */
  readonly counts: Counts;
}

export async function simulateYear(seed: number): Promise<YearOutcome> {
  const year = new Year(seed);
  try {
    return await year.toEnd();
  } catch (error) {
    throw new SimulationFailure({ seed }, error as Error, year.journal.last);
  }
}

class Year implements World {
  readonly timeline = new QuickTimeline();
  readonly random;
  readonly journal = new Journal(() => this.timeline.nowMs, 40);
  readonly grainMs = 1_000;
  skippedMs = 0;
  readonly #site: Site;
  readonly #hosts: YearHost[] = [];
  /** When each long lease ends. */
  readonly #leaseEnds = new Map<bigint, number>();
  #failure: Error | undefined;

  constructor(seed: number) {
    this.random = seededRandom(seed);
    this.#site = Object.assign(new Site(this, 'home'), { isShaky: false });
    this.#site.truth.follow = () => {};
  }

  fail(error: Error): void {
    this.#failure ??= error;
  }

  isCut = (): boolean => false;
  reach = () => this.#site.cores.find(({ isServing }) => isServing);

  async toEnd(): Promise<YearOutcome> {
    let counts: Counts | undefined;
    this.#story().then(
      (result) => (counts = result),
      (error: Error) => this.fail(error),
    );
    try {
      while (counts === undefined) {
        await this.timeline.step();
        if (this.#failure !== undefined) throw this.#failure;
      }
      return {
        events: this.timeline.happened,
        simulatedMs: this.timeline.nowMs,
        excuses: this.journal.excuses,
        counts,
      };
    } finally {
      for (const { process } of this.#machines) process?.die();
    }
  }

  get #machines(): Machine[] {
    return [...this.#site.cores, ...this.#hosts];
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.timeline.after(ms, resolve));
  }

  async #until(what: string, isMet: () => unknown): Promise<void> {
    for (const endMs = this.timeline.nowMs + 60_000; !(await isMet()); await this.#sleep(500))
      demand(this.timeline.nowMs < endMs, () => `it has not happened that ${what}`);
  }

  async #story(): Promise<Counts> {
    await this.#found();
    const host = await this.#join('host', await this.#site.createToken({}));
    const [middle, last]: Counts[] = [{}, {}];
    for (let round = 1; round * roundDays <= 365; round++) {
      await this.#work(host, round);
      await this.#night();
      await this.#demandReport(`job-${round}`);
      const day = round * roundDays;
      if (day <= settledDay) continue;
      const highest = day <= (365 + settledDay) / 2 ? middle! : last!;
      for (const [name, count] of Object.entries(await this.#count(host)))
        highest[name] = Math.max(count, highest[name] ?? 0);
    }
    // Names and times get longer, and the journal's batches differ by chance.
    const grown = Object.keys(last!).filter((name) => last![name]! > 1.1 * (middle![name] ?? 0) && !bounded.has(name));
    demand(grown.length === 0, () => grown.map((it) => `${it} grew from ${middle![it]} to ${last![it]}`).join('; '));
    return last!;
  }

  async #found(): Promise<void> {
    const { certificate, key } = newGeneration(randomMark(this.random));
    const core = this.#site.addCore({ name: 'core', given: givenAuthority([{ certificate }], key, 0) });
    await this.#site.createToken({ kind: 'core' });
    const parts = { clock: core.process!, random: this.random, log: new JournalLogger(this.journal, 'keeper') };
    const service = decorated(core.node!.service, {
      unary: (handler) => async (request, call) => handler(request, asUser(call, coreUser)),
      stream: (open) => (call, out) => open(asUser(call, coreUser), out),
    });
    const probes = { reach: async () => 'dead' as const, failsCheck: async () => true };
    createKeeper({ ...parts, service, name: 'core' }, probes).start();
    startSweep(core.node!, parts);
    await this.#changeAcls({ mode: 'log-only' });
  }

  async #join(node: string, token: Awaited<ReturnType<Site['createToken']>>): Promise<YearHost> {
    const host = new YearHost(this.#site, node, token);
    this.#hosts.push(host);
    host.start();
    await this.#until(`${node} has started`, () => host.does);
    return host;
  }

  /** The lasting host replaces its services, and a machine with a token of its own comes and goes. */
  async #work(host: YearHost, round: number): Promise<void> {
    const site = this.#site;
    const expiresMs = site.station.process!.wallMs() + dayMs;
    const token = await site.createToken({ kv: true, forgetAfterMs: 10_000, expiresMs });
    const job = await this.#join(`job-${round}`, token);
    const namesOf = (turn: number) => ['web', ...Array.from({ length: namesPerRound }, (_, at) => `pr-${turn}-${at}`)];
    const tag = `v${round}`;
    for (const name of namesOf(round)) await host.does!.register(name, `${name}-${round}`, 1_000 + round, tag);
    await job.does!.register('job', `job-${round}`, 80, tag);
    for (const name of namesOf(round))
      await this.#until(`${name} answers`, () => host.does!.request(name, tag) && job.does!.request(name, tag));
    await this.#until('the lock is free', () => job.does!.lock('leader'));
    await this.#useToken(host, round);
    await site.command('deploy', (store, nowMs) => this.#operate(store, round, nowMs));
    if (round > 1) for (const name of namesOf(round - 1)) await host.does!.deregister(`${name}-${round - 1}`);
    await this.#sleep(3_000);
    // Every other machine is switched off without a word.
    if (round % 2 === 0) await job.does!.leave();
    job.stop();
    this.#hosts.pop();
    await this.#sleep(round % 2 === 0 ? 5_000 : 35_000);
  }

  /** The host reports the use after the token has been deleted. */
  async #useToken(host: YearHost, round: number): Promise<void> {
    const [id, secret] = ['a', 'b'].map((it) => `${it.repeat(8)}-0000-4000-8000-${String(round).padStart(12, '0')}`);
    await this.#changeAcls({ list: 'tokens', put: { ...anonymousToken, id: id!, digest: digestOf(secret!) } });
    await this.#until('the token is known', () => host.does!.show(secret!));
    await this.#changeAcls({ list: 'tokens', remove: id! });
  }

  #changeAcls(change: Parameters<typeof writeAcls>[1]['changes'][number]): Promise<unknown> {
    return this.#site.command('acl', async (store) => {
      const after = (await store.read([aclVersionRecord.key()])).revisionOf(aclVersionRecord.key());
      return writeAcls(store.service, { after, lastMode: 'log-only', changes: [change] });
    });
  }

  /** A new CI machine drains the old instance, retires an old service, and replaces a key. */
  async #operate(store: JoinStore, round: number, nowMs: number): Promise<void> {
    const { call, service } = store;
    const below = `${instanceRecords.prefix}web/`;
    const { kvs } = await service.range(m.RangeRequest.create(prefixRange(below)), call());
    for (const { key } of kvs.filter((kv) => kv.key.includes(`~web-${round - 1}~`))) {
      const slot = key.toString().slice(below.length);
      await changeInstance(store, { verb: 'drain', service: 'web', slot, by: 'ci', writer: `cli-ci-${round}`, nowMs });
    }
    const [key, value] = [
      `${retirementRecords.prefix}pr-${round - 1}-0`,
      retirementRecords.format({ atMs: nowMs }),
    ].map((it) => Buffer.from(it));
    await service.put(m.PutRequest.create({ key, value }), call());
    const setting = Buffer.from('/app/setting');
    const revision = (await service.range(m.RangeRequest.create({ key: setting }), call())).kvs[0]?.modRevision ?? 0;
    const action = { verb: 'save', value: Buffer.from(String(round)) } as const;
    await changeKey(store, { key: setting, revision, action, by: 'ci', nowMs });
  }

  async #demandReport(node: string): Promise<void> {
    const hasReport = await this.#site.command('callers', (store) =>
      store.has(prefixRange(`${usageRecords.prefix}${node}~`)),
    );
    demand(hasReport, () => `the report of ${node} is gone after a few days`);
  }

  async #night(): Promise<void> {
    await this.#eachLease((id, ttlMs) => {
      demand(ttlMs !== drainedTtlSeconds * 1000, () => 'the lease of a drain has outlived its instance');
      if (ttlMs >= 60_000 && !this.#leaseEnds.has(id)) this.#leaseEnds.set(id, this.timeline.nowMs + ttlMs);
    });
    for (const { process } of this.#machines) process!.pause();
    await this.#sleep(roundDays * dayMs);
    for (const { process } of this.#machines) process!.resume();
    await this.#sleep(5_000);
    await this.#eachLease(async (id, _, { call, service }) => {
      if (this.timeline.nowMs >= (this.#leaseEnds.get(id) ?? Number.POSITIVE_INFINITY))
        await service.leaseRevoke(m.LeaseRevokeRequest.create({ id }), call());
    });
  }

  #eachLease(visit: (id: bigint, ttlMs: number, store: JoinStore) => unknown): Promise<void> {
    return this.#site.command('lease list', async (store) => {
      const { call, service } = store;
      for (const { id } of (await service.leaseLeases(m.LeaseLeasesRequest.create(), call())).leases) {
        const { grantedTtl } = await service.leaseTimeToLive(m.LeaseTimeToLiveRequest.create({ id }), call());
        await visit(id, grantedTtl * 1000, store);
      }
    });
  }

  #count(host: YearHost): Promise<Counts> {
    return this.#site.command('count', async (store) => {
      const { call, service } = store;
      const counts: Counts = { permissions: 0, files: await host.does!.files() };
      const all = m.RangeRequest.create({ ...prefixRange('/'), keysOnly: true });
      for (const { key } of (await service.range(all, call())).kvs) {
        const name = `keys ${kindOf(key.toString())?.prefix ?? 'of applications'}`;
        counts[name] = (counts[name] ?? 0) + 1;
      }
      const { roles } = await service.roleList(m.AuthRoleListRequest.create(), call());
      for (const role of roles) counts.permissions! += (await store.permissionsOf(role))!.length;
      return {
        ...counts,
        roles: roles.length,
        users: (await service.userList(m.AuthUserListRequest.create(), call())).users.length,
        leases: (await service.leaseLeases(m.LeaseLeasesRequest.create(), call())).leases.length,
        series: host.metrics.text().match(/^[^#\n]/gm)!.length,
        'bytes of files': await host.does!.fileBytes(),
      };
    });
  }
}
