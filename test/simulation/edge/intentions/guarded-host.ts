// A host with a real agent, registry and intentions, and the programs that run on its machine. Its public
// fields are the truth, which each process learns from its settings, files, engine and API.

import { gunzipSync, gzipSync } from 'node:zlib';
import { probeResult } from '../../../../agent/checks/probe.ts';
import { ProbeGate } from '../../../../agent/checks/probe-gate.ts';
import { openDataDirectory } from '../../../../agent/data-directory.ts';
import { type OpenedAgent, openAgent } from '../../../../agent/open-agent.ts';
import { Refusal } from '../../../../agent/refusal.ts';
import { chosenAddress } from '../../../../common/client/host-address.ts';
import { MetricsRegistry } from '../../../../common/metrics/metrics.ts';
import type { Gate } from '../../../../network/intentions/gate.ts';
import type { GuardLink } from '../../../../network/intentions/guard-view.ts';
import { HostIntentions } from '../../../../network/intentions/host-intentions.ts';
import { HostRegistry, type HostRegistryOptions } from '../../../../registry/host-registry.ts';
import type { DeclaredCaller } from '../../../../registry/records/intentions/guard-records.ts';
import { registryDefaults } from '../../../harness/registry-defaults.ts';
import { type Life, Machine, type Signal, type Site } from '../machine.ts';
import { leaseTtlMs } from '../rules.ts';
import { SimGuard } from './guard.ts';
import { hostUser, recoverMs } from './rules.ts';

const registerAgainMs = 2_000;
const listingMsMax = 1_500;

export interface Registration {
  readonly id: string;
  readonly service: string;
  readonly port: number;
  readonly source: 'file' | 'api';
  /** The port is that of SSH or of another service, and nothing of this service listens there. */
  readonly isFalse?: true;
  /** The services that have had the port before. */
  readonly predecessors?: readonly string[];
}

export interface HostTraits {
  readonly hasGuard: boolean;
  /** Other machines see the addresses of its containers. */
  readonly isRouted: boolean;
  readonly follow: 'all' | 'used';
}

/** The events after which a machine cannot keep every promise. invariants.ts says what each excuses. */
export type Mishap = 'older plan' | 'older memory' | 'no memory' | 'unknown kernel';

export class GuardedHost extends Machine {
  readonly address: string;
  readonly traits: HostTraits;
  readonly guard: SimGuard;
  readonly containerAddresses: readonly string[];
  readonly registrations = new Set<Registration>();
  /** The caller that each running container is, by its address. */
  readonly containers = new Map<string, string>();
  /** The names of all its containers so far. A host keeps those that it has seen for longer than a run lasts. */
  readonly containerNames = new Set<string>();
  /** The callers in the settings of the latest process, and of the next one. */
  callers: readonly DeclaredCaller[] = [];
  nextCallers: readonly DeclaredCaller[] = [];
  hasPower = true;
  /** Called when the proxy may have other verdicts. */
  onChange: () => void = () => {};
  onMishap: (mishap: Mishap) => void = () => {};
  #hasMemory = true;
  #isMemorySaved = true;
  /** The boot in which a process with all its knowledge has last talked to the guard. */
  #knownBoot: number | undefined = 0;
  #running: { opened: OpenedAgent; registry: HostRegistry; gate: Gate; hasListed: boolean } | undefined;

  constructor(number: number, site: Site, traits: HostTraits) {
    super(`host-${number}`, site);
    this.address = `10.0.0.${number}`;
    this.traits = traits;
    this.guard = new SimGuard(site, this.address);
    if (!traits.hasGuard) this.guard.fault = 'guard down';
    this.containerAddresses = [2, 3].map((last) => (traits.isRouted ? `10.1.${number}.${last}` : `172.17.0.${last}`));
  }

  /** Undefined while no proxy serves. */
  get gate(): Gate | undefined {
    return this.isServing ? this.#running?.gate : undefined;
  }

  override get isKeeper(): boolean {
    return this.isServing && this.#running?.registry.isKeeper === true;
  }

  /** Neither its own disk nor that of its guard must work for this. */
  get isInContact(): boolean {
    return this.isWhole && (!this.traits.hasGuard || [undefined, 'unsaved plans'].includes(this.guard.fault));
  }

  /** Whether the agent has exactly the registrations that it should have. Its API needs the disk. */
  get isUpToDate(): boolean {
    const known = this.#knownIds;
    return known.length === this.registrations.size && [...this.registrations].every(({ id }) => known.includes(id));
  }

  get #knownIds(): string[] {
    return this.#running?.opened.agent.services().map(({ definition }) => definition.id) ?? [];
  }

  protected async open(life: Life) {
    const { clock } = life;
    const { address, name: node } = this;
    this.hasPower = true;
    this.callers = this.nextCallers;
    const data = await openDataDirectory('/data', { node, address }, life);
    const service = this.connect(life, data.memory === undefined ? {} : { memory: data.memory });
    const registry = this.#openRegistry(life, service);
    const intentions = await HostIntentions.open({
      ...{ ...life, node, registry, service, dataDir: '/data', stamped: [], trusted: [0, hostUser] },
      disk: this.#watchedDisk(life),
      callers: this.callers,
      isOut: () => false,
      allows: () => true,
      askForRights: async () => ({ refused: [] }),
      guard: this.#watchedLink(life),
      machine: {
        kernelId: `boot-${this.guard.boots}`,
        nameOfUser: () => '',
        interfaces: () => [['127.0.0.1'], [address]],
        lookup: async (member) => [`10.0.1.${member.slice(1)}`],
        listeners: async () => [],
        ownPlaces: async () => [{ address: '', port: 8500 }],
      },
    });
    const opened = openAgent({
      ...{ ...life, data, intentions, node, service, leaseTtlMs, dropExpired: false, hasFiles: true },
      gate: new ProbeGate({ clock }),
      hostAddress: chosenAddress(address),
      metrics: new MetricsRegistry(),
      // A service that the agent recovers from the registry gets a check, which must not open a real socket.
      probeFor: () => async () => probeResult('passing', 'connected'),
      udpPorts: () => new Set(),
      self: { node, datacenter: 'dc1', httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
    });
    const running = { opened, registry, gate: intentions.gate, hasListed: false };
    this.#running = running;
    this.#giveFiles();
    opened.begin(Promise.resolve());
    registry.answer({ ttlSeconds: 1 });
    registry.campaign();
    intentions.gate.onChange(() => this.onChange());
    intentions.start();
    clock.after(life.random.below(2) * life.random.below(listingMsMax), () => {
      running.hasListed = true;
      this.tellAgent();
    });
    clock.every(registerAgainMs, () => this.#useApi());
    return async (signal: Signal) => {
      await opened.stop({ handsOver: signal === 'SIGTERM' });
      await Promise.all([intentions.close(), registry.close()]);
    };
  }

  override losePower(): void {
    super.losePower();
    this.hasPower = false;
    if (!this.guard.isSaved) this.onMishap('older plan');
    this.guard.reboot();
  }

  loseRegistrations(): void {
    this.disk.delete('/data/registrations.log');
  }

  override kill(): void {
    super.kill();
    this.#running = undefined;
  }

  /** The registrations or the containers have changed. */
  tellAgent(): void {
    const { isRouted } = this.traits;
    this.process?.run(() => {
      this.#giveFiles();
      this.#useApi();
      if (!this.#running?.hasListed) return;
      this.#running.opened.agent.guarded!.setContainers(
        Array.from(this.containers, ([address, name]) => ({
          addresses: [address],
          isRouted,
          callers: [name],
          offers: [],
        })),
      );
    });
  }

  #giveFiles(): void {
    const defined = [...this.registrations].filter(({ source }) => source === 'file');
    this.#running?.opened.setFiles(
      new Map(
        defined.map(({ id, port, service }) => [
          `${id}.json`,
          { text: JSON.stringify({ id, port, service, checks: [] }) },
        ]),
      ),
    );
  }

  /** Applications repeat their calls until the agent has what they want. */
  #useApi(): void {
    if (!this.isServing) return;
    const [api, known, wanted] = [this.#running!.opened.agent.registrations, this.#knownIds, [...this.registrations]];
    const onError = (error: unknown): void => {
      if (!(error instanceof Refusal)) throw error;
    };
    for (const id of known.filter((each) => !wanted.some((it) => it.id === each))) {
      api.deregister(id, { by: 'a client', why: 'it stops' }).catch(onError);
    }
    for (const { id, port, service } of wanted.filter((it) => it.source === 'api' && !known.includes(it.id))) {
      api.register({ ID: id, Name: service, Port: port }, { replacesChecks: true }).catch(onError);
    }
  }

  /** Notes when a process starts without all that the last one knew about intentions. */
  #watchedDisk({ disk }: Life): Life['disk'] {
    if (!this.#isMemorySaved) this.#forget('older memory');
    return {
      ...disk,
      read: (path) =>
        disk.read(path).finally(() => {
          if (this.disk.state === 'unreadable') this.#forget('no memory');
        }),
      replace: async (path, content) => {
        this.#isMemorySaved = false;
        await disk.replace(path, content);
        this.#isMemorySaved = true;
      },
    };
  }

  #forget(mishap: Mishap): void {
    this.#knownBoot = undefined;
    this.#hasMemory &&= mishap !== 'no memory';
    this.onMishap(mishap);
  }

  /** Notes when neither the guard nor the memory of the host can say what the kernel has. */
  #watchedLink({ clock }: Life): GuardLink {
    const { guard } = this;
    const link = guard.linkOf(clock);
    const ask: GuardLink['ask'] = (plan) => {
      const isSilent = guard.fault === 'guard down' || (!this.#hasMemory && !this.isInContact);
      if (isSilent && this.traits.hasGuard && this.#knownBoot !== guard.boots) this.onMishap('unknown kernel');
      if (this.#isMemorySaved && Math.min(this.trouble.calmMs, this.site.core.trouble.calmMs) > recoverMs) {
        [this.#knownBoot, this.#hasMemory] = [guard.boots, true];
      }
      return link.ask(plan);
    };
    return { ...link, ask };
  }

  #openRegistry(life: Life, service: HostRegistryOptions['service']): HostRegistry {
    const { endpoints, traits } = this;
    return new HostRegistry({
      ...life,
      service,
      reporter: { role: 'host', node: this.name },
      probes: this.probes(life),
      access: () => {
        throw new Error('there is no other site');
      },
      values: { ...registryDefaults, follow: traits.follow, dataDir: '/data', endpoints, discoverySrv: '' },
      medium: {
        ...life.disk,
        compress: async (texts) => {
          let whole = '';
          for await (const text of texts) whole += text;
          return gzipSync(whole, { level: 0 });
        },
        decompress: async (bytes) => gunzipSync(bytes),
      },
    });
  }
}
