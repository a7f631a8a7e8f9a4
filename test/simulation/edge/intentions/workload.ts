// Moves instances and callers between the hosts, registers ports that belong to others, and has the
// operator change intentions.

import type { Random } from '../../../../common/runtime/random.ts';
import type { DeclaredCaller } from '../../../../registry/records/intentions/guard-records.ts';
import { pick } from '../api/world.ts';
import type { Site } from '../machine.ts';
import type { GuardedHost, Registration } from './guarded-host.ts';
import type { IntentionInvariants } from './invariants.ts';
import type { IntentionOperator } from './operator.ts';
import { admitMs, callerNames, services, users } from './rules.ts';

export type ChangeKind = 'intention' | 'move' | 'container' | 'settings' | 'false port' | 'successor';
/** Frequent kinds are listed more than once. */
const usualKinds: readonly ChangeKind[] = [
  'intention',
  'intention',
  'intention',
  'intention',
  'move',
  'move',
  'container',
  'container',
  'settings',
  'false port',
  'successor',
];

export interface WorkloadParts {
  readonly site: Site;
  readonly hosts: readonly GuardedHost[];
  readonly operator: IntentionOperator;
  readonly invariants: IntentionInvariants;
  readonly kinds: readonly ChangeKind[] | undefined;
}

export class IntentionWorkload {
  readonly #parts: WorkloadParts;
  readonly #changedMs = new Map<GuardedHost, number>();
  #count = 0;

  /** Gives the hosts their first callers and instances. */
  constructor(parts: WorkloadParts, random: Random) {
    this.#parts = parts;
    parts.invariants.onForgotten = (host) => this.#leaveSharedPorts(host, random);
    for (const host of parts.hosts) {
      host.nextCallers = this.#drawCallers(host, random);
      this.#changeContainer(host, random);
    }
    for (const service of [...services, 'db']) this.#add(pick(random, parts.hosts), random, { service });
  }

  change(host: GuardedHost, random: Random): void {
    const { invariants, kinds = usualKinds, operator } = this.#parts;
    const kind = pick(random, kinds);
    if (kind === 'intention') operator.change(random);
    else if (kind === 'container') this.#changeContainer(host, random);
    else if (kind === 'settings') void this.#changeSettings(host, random);
    else if (kind === 'move') this.#move(host, random);
    else this.#takePort(host, random, kind);
    invariants.look();
  }

  #move(to: GuardedHost, random: Random): void {
    const all = this.#parts.hosts.flatMap((host) => instancesOn(host).map((instance) => ({ host, instance })));
    const { host, instance } = pick(random, all);
    this.#remove(host, instance);
    this.#add(to, random, { service: instance.service });
  }

  /** A host can tell which registration is the later one only if it has seen the earlier one alone. */
  #takePort(host: GuardedHost, random: Random, kind: 'false port' | 'successor'): void {
    const { invariants, site } = this.#parts;
    const owner = pick(random, [undefined, ...instancesOn(host)]);
    const service = pick(random, services);
    // A service with an intention gets its port back when it returns.
    if (service === owner?.service || (service !== 'cache' && owner?.predecessors?.includes(service))) return;
    const port = owner?.port ?? 22;
    const isShared = hasFalseClaim(host, port);
    if (isShared || !invariants.hasSettled(host) || site.timeline.nowMs - (this.#changedMs.get(host) ?? 0) < admitMs)
      return;
    if (kind === 'successor' && owner !== undefined) {
      this.#remove(host, owner);
      this.#add(host, random, {
        service,
        port,
        source: owner.source,
        predecessors: [...(owner.predecessors ?? []), owner.service],
      });
    } else this.#add(host, random, { service, port, source: 'api', isFalse: true });
  }

  /** Only the disk of a host knows which service had a port first, so no promise holds for these ports without it. */
  #leaveSharedPorts(host: GuardedHost, random: Random): void {
    for (const instance of instancesOn(host)) {
      if (instance.predecessors === undefined && !hasFalseClaim(host, instance.port)) continue;
      this.#remove(host, instance);
      this.#add(host, random, { service: instance.service });
    }
  }

  #add(host: GuardedHost, random: Random, given: Partial<Registration> & Pick<Registration, 'service'>): void {
    const number = ++this.#count;
    const added = { id: `i${number}`, port: 5000 + number, source: pick(random, ['file', 'api'] as const), ...given };
    this.#note(host, `registers ${JSON.stringify(added)}`);
    host.registrations.add(added);
    host.tellAgent();
  }

  #remove(host: GuardedHost, { port }: Registration): void {
    this.#note(host, `deregisters port ${port}`);
    for (const each of host.registrations) if (each.port === port) host.registrations.delete(each);
    host.tellAgent();
  }

  #changeContainer(host: GuardedHost, random: Random): void {
    const [address, name] = [pick(random, host.containerAddresses), pick(random, [undefined, ...callerNames])];
    this.#note(host, `runs ${name ?? 'nothing'} at ${address}`);
    if (name === undefined) host.containers.delete(address);
    else host.containers.set(address, name);
    if (name !== undefined) host.containerNames.add(name);
    host.tellAgent();
  }

  async #changeSettings(host: GuardedHost, random: Random): Promise<void> {
    if (!host.isServing) return;
    host.nextCallers = this.#drawCallers(host, random);
    await host.stop('SIGTERM');
    host.start();
  }

  /** About half of the callers stay as they are. */
  #drawCallers(host: GuardedHost, random: Random): DeclaredCaller[] {
    const callers = callerNames.flatMap((name) => {
      const [kind, last] = [random.below(10), host.callers.find((it) => it.name === name)];
      if (last !== undefined && random.below(2) === 0) return last;
      return kind > 5
        ? []
        : { name, isWhole: kind === 0, users: kind === 0 ? [] : [pick(random, users)], containers: [] };
    });
    this.#note(host, `declares ${callers.map((it) => `${it.name}=${it.users}`)}`);
    return callers;
  }

  #note(host: GuardedHost, what: string): void {
    const { journal, timeline } = this.#parts.site;
    this.#changedMs.set(host, timeline.nowMs);
    journal.note(`CHANGE ${host.name} ${what}`);
  }
}

function hasFalseClaim({ registrations }: GuardedHost, port: number): boolean {
  return [...registrations].some((it) => it.isFalse && it.port === port);
}

export function instancesOn({ registrations }: GuardedHost): Registration[] {
  return [...registrations].filter(({ isFalse }) => !isFalse);
}
