// A host with a real agent, and the services that run there. Files, API and containers define the
// same three ids. The agent is driven only through open-agent.ts; offer.ts has what must follow.

import type { Agent } from '../../../agent/agent.ts';
import { probeResult } from '../../../agent/checks/probe.ts';
import { ProbeGate } from '../../../agent/checks/probe-gate.ts';
import { openDataDirectory } from '../../../agent/data-directory.ts';
import { parseDefinitions } from '../../../agent/definitions/parse-definitions.ts';
import type { ContainerService } from '../../../agent/docker/containers.ts';
import { type OpenedAgent, openAgent } from '../../../agent/open-agent.ts';
import { Refusal } from '../../../agent/refusal.ts';
import { chosenAddress } from '../../../common/client/host-address.ts';
import { MetricsRegistry } from '../../../common/metrics/metrics.ts';
import { createKeeper } from '../../../registry/create-keeper.ts';
import type { Keeper } from '../../../registry/keeper/keeper.ts';
import { type Life, Machine, type Signal, type Site } from './machine.ts';
import { none, Offer } from './offer.ts';
import { checkTtlMs, leaseTtlMs, metricsPort, reportMs } from './rules.ts';
import { Fact } from './subject.ts';
import { Trouble } from './trouble.ts';

const registrationsFile = 'registrations.log';
/** The agent tries its files again every 10 s. */
const diskRetryMs = 11_000;

export class SimHost extends Machine {
  readonly address: string;
  readonly offers: readonly Offer[];
  /** Nothing renews its lease. */
  readonly silence = new Fact();
  /** Its agent takes no reports. */
  readonly absence = new Fact();
  /** Writes may be on their way for long. */
  readonly linkTrouble = new Trouble(this.site.timeline);
  hasPower = true;
  /** Its agent has deregistered on SIGINT, and no other has started. */
  hasLeft = false;
  acknowledged = 0;
  #opened: OpenedAgent | undefined;
  #keeper: Keeper | undefined;
  /** Until then, the agent may not have read its registrations. */
  #blindUntilMs = 0;
  readonly #containers = new Map<Offer, ContainerService>();

  constructor(number: number, site: Site) {
    super(`host-${number}`, site);
    this.address = `10.0.0.${number}`;
    this.offers = ['web', 'db', `only-${number}`].map(
      (name, index) => new Offer('abc'[index]!, name, 8000 + 10 * index),
    );
  }

  get agent(): Agent | undefined {
    return this.isServing ? this.#opened?.agent : undefined;
  }

  override get isKeeper(): boolean {
    return this.#keeper?.isKeeper === true;
  }

  get isInContact(): boolean {
    return this.process?.isPaused === false && !this.link.isPaused;
  }

  /** Whether the agent may lack what its disk has. */
  get isBlind(): boolean {
    const { nowMs } = this.site.timeline;
    const isBlind = nowMs < this.#blindUntilMs;
    if (isBlind && this.disk.state === 'unreadable') this.#blindUntilMs = nowMs + diskRetryMs;
    return isBlind;
  }

  isListening(port: number): boolean {
    return this.hasPower && this.offers.some(({ isCrashed, ports }) => !isCrashed && ports.includes(port));
  }

  protected async open(life: Life) {
    const { clock } = life;
    const { address, name: node } = this;
    this.hasPower = true;
    this.hasLeft = false;
    for (const offer of this.offers) {
      offer.isBusy = false;
      offer.unsavedRemovalMs = undefined;
    }
    this.#startsWithDisk();
    const data = await openDataDirectory('/data', { node, address }, life);
    this.#startsWithDisk();
    const service = this.connect(life, data.memory === undefined ? {} : { memory: data.memory });
    const keeper = createKeeper({ ...life, service, name: `agent on ${node}` }, this.probes(life));
    const opened = openAgent({
      ...{ ...life, data, node, service, leaseTtlMs, dropExpired: false, hasFiles: true },
      gate: new ProbeGate({ clock }),
      hostAddress: chosenAddress(address),
      metrics: new MetricsRegistry(),
      udpPorts: () => new Set(),
      self: { node, datacenter: 'dc1', httpHost: '127.0.0.1', httpPort: 8500, version: '1.2.3' },
      probeFor: (target) => async () =>
        'port' in target && this.isListening(target.port)
          ? probeResult('passing', 'connected')
          : probeResult('critical', 'refused'),
    });
    this.#opened = opened;
    this.#keeper = keeper;
    this.#giveFiles(opened);
    opened.agent.setContainers([...this.#containers.values()]);
    opened.begin(Promise.resolve());
    keeper.start();
    clock.every(reportMs, () => this.#report());
    return async (signal: Signal) => {
      this.hasLeft = signal === 'SIGINT';
      await opened.stop({ handsOver: signal === 'SIGTERM' });
      await keeper.close();
    };
  }

  /**
   * An agent that cannot use its disk takes over what the last one had registered, whatever the
   * source was.
   */
  #startsWithDisk(): void {
    if (this.disk.state === 'sound') return;
    if (this.disk.state === 'unreadable') this.#blindUntilMs = this.site.timeline.nowMs + diskRetryMs;
    for (const offer of this.offers) {
      const isTakenOver = (port: number) => this.disk.state === 'unreadable' || !offer.portsOf('api').includes(port);
      offer.allow([...offer.used].filter(isTakenOver));
      offer.doubtMaintenance();
    }
  }

  override losePower(): void {
    super.losePower();
    this.hasPower = false;
    // A torn write looks like damage.
    for (const offer of this.offers) if (this.offers.some(({ isBusy }) => isBusy)) offer.allow(offer.used);
  }

  override damageDisk(): string {
    const name = super.damageDisk();
    if (name === registrationsFile) this.#mayHaveAnything();
    return name;
  }

  /** While no process runs. */
  loseRegistrations(): void {
    this.disk.delete(`/data/${registrationsFile}`);
    this.#mayHaveAnything();
  }

  #mayHaveAnything(): void {
    for (const offer of this.offers) {
      offer.allow([none, ...offer.used]);
      offer.doubtMaintenance();
    }
  }

  // ---- what operators and services do

  setFile(offer: Offer, port: number): void {
    offer.file = port;
    this.#changed(offer, port);
    if (this.isServing) this.#giveFiles(this.#opened!);
  }

  setContainer(offer: Offer, port: number): void {
    offer.container = port;
    this.#changed(offer, port);
    if (port === none) this.#containers.delete(offer);
    else {
      const [definition] = parseDefinitions('container.json', textOf(offer, port), { node: this.name }).services;
      this.#containers.set(offer, {
        source: `container ${offer.id}-${port}`,
        definition: definition!,
        health: undefined,
      });
    }
    this.agent?.setContainers([...this.#containers.values()]);
  }

  /** `none` deregisters. */
  async register(offer: Offer, port: number): Promise<void> {
    const { agent } = this;
    if (agent === undefined || offer.isBusy) return;
    const { id, service } = offer;
    const Check = offer.hasTtl(port) ? { TTL: `${checkTtlMs}ms` } : { TCP: `${this.address}:${port}`, Interval: '2s' };
    const tags = offer.tags.length > 0 && { Tags: offer.tags };
    offer.allow([port]);
    offer.registeredMs = this.site.timeline.nowMs;
    this.#changed(offer, port);
    const status = await this.#answer(
      offer,
      port === none
        ? agent.registrations.deregister(id, { by: 'a client', why: 'it stops' })
        : agent.registrations.register({ ID: id, Name: service, Port: port, ...tags, Check }, { replacesChecks: true }),
    );
    if (status === 200) offer.acknowledged(port);
    if (status === 500 && port === none) offer.unsavedRemovalMs = this.site.timeline.nowMs;
  }

  async setMaintenance(offer: Offer, isOn: boolean): Promise<void> {
    const { agent } = this;
    if (agent === undefined || offer.isBusy) return;
    offer.maintenance = 'maybe';
    const status = await this.#answer(
      offer,
      agent.registrations.setMaintenance(offer.id, isOn ? 'upgrade' : undefined),
    );
    if (status === 200) offer.maintenance = isOn ? 'yes' : 'no';
  }

  #changed(offer: Offer, port: number): void {
    if (port === none) offer.mayEndMaintenance();
    else offer.used.add(port);
  }

  async #answer(offer: Offer, done: Promise<void>): Promise<number> {
    offer.isBusy = true;
    const status = await statusOf(done);
    offer.isBusy = false;
    if (status === 200) this.acknowledged++;
    this.site.journal.note(`${this.name} answers ${status} about ${offer.id}`);
    return status;
  }

  #giveFiles(opened: OpenedAgent): void {
    const defined = this.offers.filter(({ file }) => file !== none);
    opened.setFiles(new Map(defined.map((offer) => [`${offer.id}.json`, { text: textOf(offer, offer.file) }])));
  }

  #report(): void {
    for (const { definition } of this.agent?.services() ?? []) {
      const check = definition.checks.find(({ target }) => target.kind === 'ttl');
      if (check === undefined || !this.isListening(definition.port)) continue;
      void statusOf(this.agent!.registrations.report(check.id, 'passing', 'ready'));
    }
  }
}

function textOf({ id, service, tags }: Offer, port: number): string {
  const ports = [
    { name: 'main', port, default: true },
    { name: 'metrics', port: metricsPort },
  ];
  return JSON.stringify({
    service,
    id,
    tags,
    ...(port % 2 === 0 ? { ports } : { port }),
    checks: [{ tcp: `:${port}`, interval: '2s' }],
  });
}

async function statusOf(done: Promise<void>): Promise<number> {
  try {
    await done;
    return 200;
  } catch (error) {
    if (error instanceof Refusal && error.status !== 400) return error.status;
    throw error;
  }
}
