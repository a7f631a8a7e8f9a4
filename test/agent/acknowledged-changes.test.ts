// Random registrations on an agent that is killed at any moment, with a disk that refuses changes,
// a cluster that is away, and leases that expire. Its files are real; a restart gets a copy of them
// as they were at the kill. After each restart, the registry must have what a simple model of the
// answers allows: a 200 is saved, and what was deregistered never returns.

import { cp, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { Agent } from '../../agent/agent.ts';
import { probeResult } from '../../agent/checks/probe.ts';
import { ProbeGate } from '../../agent/checks/probe-gate.ts';
import { AgentMemory } from '../../agent/publish/agent-memory.ts';
import { Refusal } from '../../agent/refusal.ts';
import { recoverRegistrations } from '../../agent/sources/registry-source.ts';
import { DataFiles } from '../../agent/store/data-files.ts';
import { SavedEntries } from '../../agent/store/saved-entries.ts';
import { chosenAddress } from '../../common/client/host-address.ts';
import { silentLogger } from '../../common/log.ts';
import { MetricsRegistry } from '../../common/metrics/metrics.ts';
import { realDisk } from '../../common/runtime/disk/real-disk.ts';
import { type Random, seededRandom } from '../../common/runtime/random.ts';
import { systemRandom } from '../../common/runtime/system-random.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { TransportError } from '../../common/wire/grpc/transport-error.ts';
import { Registrar } from '../../registry/publish/registrar.ts';
import type { LeaseEntry, LeaseJournal } from '../../registry/publish/retired-leases.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { ModelEtcd } from '../harness/model-etcd.ts';
import { SimulatedClock } from '../harness/simulated-clock.ts';

const ids = ['a', 'b', 'c'];
const leaseTtlSeconds = 15;
const file = 'registrations.log';
const absent = 'absent';

class Host {
  readonly clock = new SimulatedClock();
  readonly etcd = new ModelEtcd(this.clock);
  readonly random: Random;
  readonly #root: string;
  #lives = 0;
  #isSound = true;
  #leases: LeaseEntry | undefined;
  #directory = '';

  constructor(root: string, seed: number) {
    this.#root = root;
    this.random = seededRandom(seed);
  }

  /** Waits for real files. Simulated time passes only if `ms` says so: a slow disk is an error. */
  async until<T>(promise: Promise<T>, ms = 0): Promise<T> {
    let isOver = false;
    const settled = promise.finally(() => {
      isOver = true;
    });
    settled.catch(() => {});
    while (!isOver) {
      await this.clock.runFor(ms);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return settled;
  }

  async start() {
    const { clock, etcd, random } = this;
    const before = this.#directory;
    this.#directory = join(this.#root, String(this.#lives++));
    if (before === '') await mkdir(this.#directory);
    else await cp(before, this.#directory, { recursive: true, filter: (path) => !path.endsWith('.tmp') });
    let isStopped = false;
    const service = new Proxy(etcd.service, {
      get: (target, name) =>
        isStopped
          ? () => {
              throw new TransportError('the process is gone', true);
            }
          : target[name as keyof Service],
    });
    const common = { clock, random, log: silentLogger };
    const files = new DataFiles({ disk: realDisk, directory: this.#directory, ...common });
    const store = await this.until(SavedEntries.open({ random: systemRandom, files, clock, home: 'host-a' }));
    const agent = new Agent({
      ...{ ...common, gate: new ProbeGate({ clock }), node: 'host-a', store, metrics: new MetricsRegistry() },
      hostAddress: chosenAddress('10.0.0.9'),
      self: { node: 'host-a', datacenter: 'dc1', httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
      probeFor: () => async () => probeResult('passing', 'it answers'),
    });
    const holder = { node: 'host-a', name: 'agent', dropExpired: false };
    const journal: LeaseJournal = {
      last: this.#leases,
      save: async (entry) => {
        if (!isStopped && this.#isSound) this.#leases = entry;
      },
    };
    const registrar = new Registrar({ ...common, service, leaseTtlSeconds, holder, journal });
    const memory = new AgentMemory({ ...common, service, node: 'host-a' });
    void recoverRegistrations({
      ...{
        ...common,
        table: agent.table,
        files: agent.files,
        hostAddress: chosenAddress('10.0.0.9'),
        store,
        memory,
        service,
        last: { node: 'host-a', leaseIds: journal.last?.leaseIds },
      },
      leaseTtlMs: leaseTtlSeconds * 1000,
      udpPorts: () => new Set(),
      leaseId: () => registrar.leaseId,
      isStopped: () => isStopped,
    }).then(() => agent.publisher.begin(registrar));
    return {
      agent,
      registrar,
      store,
      kill: async (): Promise<void> => {
        isStopped = true;
        etcd.cut();
        memory.close();
        files.close();
        agent.stopChecks();
        void store.close();
      },
    };
  }

  /** A disk that refuses changes, and what was there returns when it is repaired. */
  async setDisk(isSound: boolean): Promise<void> {
    this.#isSound = isSound;
    const path = join(this.#directory, file);
    if (isSound) await rm(path, { recursive: true, force: true }).then(() => rename(`${path}.away`, path));
    else await rename(path, `${path}.away`).then(() => mkdir(path));
  }

  /** `8080 passing` by id. */
  registered(): ReadonlyMap<string, string> {
    const instances = [...this.etcd.rows].filter(([key]) => key.startsWith('/rollcall/services/'));
    return new Map(
      instances.map(([key, { value }]) => {
        const parsed = parseInstance(key, value);
        if ('problem' in parsed) throw new Error(parsed.problem);
        return [parsed.instance.id, `${parsed.instance.port} ${parsed.instance.status}`];
      }),
    );
  }
}

type Life = Awaited<ReturnType<Host['start']>>;

/** Makes a random change. Returns the state of the service after it. */
function change({ agent }: Life, { random }: Host, id: string, before: string): [Promise<void>, string] {
  const [port = '', status = ''] = before.split(' ');
  const kind = random.below(3);
  if (before === absent || kind === 0) {
    const next = 1 + random.below(3);
    const body = { Name: id, Port: next };
    const kept = before === absent ? 'passing' : status;
    return [agent.registrations.register(body, { replacesChecks: false }), `${next} ${kept}`];
  }
  if (kind === 1) return [agent.registrations.deregister(id, { by: 'test', why: 'test' }), absent];
  const begins = status === 'passing';
  return [
    agent.registrations.setMaintenance(id, begins ? 'upgrade' : undefined),
    `${port} ${begins ? 'critical' : 'passing'}`,
  ];
}

function withAnyStatus(state: string): readonly string[] {
  return state === absent ? [state] : ['passing', 'critical'].map((status) => `${state.split(' ')[0]} ${status}`);
}

async function play(t: ExecutionContext, seed: number, lives: number): Promise<void> {
  const root = await mkdtemp(join(tmpdir(), 'rollcall-acknowledged-'));
  t.teardown(() => rm(root, { recursive: true, force: true }));
  const host = new Host(root, seed);
  const { clock, random } = host;
  const log: string[] = [];
  let life = await host.start();
  let isSound = true;
  /** What each service may be after a restart; the last one is in effect. */
  const allowed = new Map(ids.map((id) => [id, [absent]]));
  /** The last states that the disk has not refused. */
  const onDisk = new Map(ids.map((id) => [id, [absent]]));
  for (let round = 0; round < lives; round++) {
    await host.until(life.registrar.idle(), 100);
    const seen = host.registered();
    // What the agent has recovered from the registry may still be on its way to the real disk.
    const isSaved = isSound && life.store.unsaved === undefined;
    for (const id of ids) {
      const state = seen.get(id) ?? absent;
      const states = allowed.get(id)!;
      if (!states.includes(state)) t.fail(`seed ${seed}: ${id} is ${state}, not ${states}\n${log.join('\n')}`);
      // A file that cannot be read may have an older state, which then returns with it.
      allowed.set(id, isSaved ? [state] : [...states, state]);
      if (isSound) onDisk.set(id, isSaved ? [state] : [...onDisk.get(id)!, state]);
    }
    for (let step = random.below(6); step > 0; step--) {
      if (random.below(5) === 0) {
        isSound = !isSound;
        log.push(`disk ${isSound}`);
        await host.setDisk(isSound);
      }
      const id = ids[random.below(ids.length)]!;
      const states = allowed.get(id)!;
      const [done, after] = change(life, host, id, states.at(-1)!);
      const isLast = step === 1 && random.below(2) === 0;
      const answer = done.then(
        () => 'saved',
        (error: unknown) => (error instanceof Refusal && error.status === 500 ? 'unsaved' : String(error)),
      );
      const outcome = isLast ? 'killed' : await host.until(answer);
      log.push(`${id} -> ${after}: ${outcome}`);
      if (outcome === 'saved') onDisk.set(id, [after]);
      if (outcome === 'killed') onDisk.set(id, [...onDisk.get(id)!, after]);
      if (outcome === 'saved') allowed.set(id, [after]);
      else if (outcome === 'unsaved' && after === absent) allowed.set(id, [absent]);
      // A file that cannot be read may say that the service is in maintenance.
      else if (outcome === 'unsaved') {
        const isUnclear = onDisk.get(id)!.some((state) => state.endsWith('critical'));
        allowed.set(id, [...states, ...(isUnclear ? withAnyStatus(after) : []), after]);
      } else if (outcome === 'killed') allowed.set(id, [...states, after]);
      else t.fail(`seed ${seed}: ${outcome}\n${log.join('\n')}`);
    }
    await life.kill();
    if (!isSound && random.below(2) === 0) {
      isSound = true;
      await host.setDisk(true);
    }
    const awayMs = random.below(2) === 0 ? 0 : 60_000;
    log.push(`killed, disk ${isSound}, away for ${awayMs} ms`);
    await clock.runFor(awayMs);
    // What only the registry had is lost with its lease, and the client knows that. An older
    // version is better than none; its maintenance may have ended since.
    for (const [id, states] of awayMs > 0 ? allowed : []) {
      const older = states.every((state) => state === absent) ? [] : onDisk.get(id)!.flatMap(withAnyStatus);
      allowed.set(id, [...(isSound ? [] : [absent]), ...older, ...states]);
    }
    life = await host.start();
  }
  await life.kill();
}

test('no acknowledged change is undone, whatever happens to disk, process and lease', async (t) => {
  const seeds = Array.from(
    { length: Number(process.env.SEEDS ?? 10) },
    (_, index) => index + Number(process.env.SEED ?? 1),
  );
  for (const seed of seeds) await play(t, seed, 12);
  t.pass();
});
