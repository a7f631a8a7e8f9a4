// Finds the facts about a machine that take time or can fail: its addresses, what host names mean, where
// the core nodes are, which ids its callers have, and which names an operator has granted. A plan never waits for them, and a fact
// that cannot be found keeps its last value.

import { isIPv4 } from 'node:net';
import { outgoingCall } from '../../common/client/outgoing-call.ts';
import type { InterfaceAddresses } from '../../common/host/host-network.ts';
import { canonicalAddress, memberTest } from '../../common/host/network.ts';
import { withDeadline } from '../../common/runtime/at-most.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { MemberListRequest } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { Endpoint } from '../../registry/records/intentions/guard-records.ts';
import { distinct, type ResolvedCaller } from './callers.ts';
import type { Listener } from './listeners.ts';
import { ownAddressTest } from './verdict.ts';

const lookMs = 5_000;
const askMs = 60_000;
/** A job with a transient user waits this long for its right. */
const usersMs = { usual: 20_000, transient: 1_000 } as const;
const timeoutMs = 2_000;
const namesMax = 100;

export interface SurveyedMachine {
  /** The addresses of each network interface, in their one spelling. */
  interfaces(): readonly (readonly string[])[];
  /** What `interfaces` has last found. */
  addressesByName?(): InterfaceAddresses;
  /** See `MachineAddresses.shared`. */
  sharedNetworks?(): readonly string[];
  /** Resolves with no address if the name is unknown. */
  lookup(name: string): Promise<readonly string[]>;
  listeners(ports: ReadonlySet<number>): Promise<readonly Listener[]>;
  /** See `PortOwners`. */
  serverAt?(place: Endpoint): Promise<number | undefined>;
  /** Where the processes of Rollcall listen. An empty address stands for all. */
  ownPlaces(): Promise<readonly Endpoint[]>;
}

export interface SurveyFacts extends MachineAddresses {
  readonly ownPlaces: readonly Endpoint[];
  readonly resolved: readonly (readonly [name: string, addresses: readonly string[]])[];
  /** The client and peer ports of the core nodes. Undefined until they have been read. */
  readonly cores?: readonly { readonly host: string; readonly port: number }[];
  /** Names that this host may use, although its join token does not allow them. */
  readonly granted: readonly string[];
}

export const noSurvey: SurveyFacts = { addresses: [], published: [], ownPlaces: [], resolved: [], granted: [] };

export interface SurveyNeeds {
  readonly advertised: string | undefined;
  /** The registered addresses of the instances that need a guard. */
  readonly hosts: readonly string[];
  /** The names in use that the join token does not allow. */
  readonly doubted: readonly string[];
  /** The first instance may arrive while the core nodes are away, so they are read once before that. */
  readonly hasGuard: boolean;
}

export interface SurveyOptions extends TaskEnvironment {
  readonly service: Service;
  readonly machine: SurveyedMachine;
  /** From `--callers`. */
  readonly callers: readonly ResolvedCaller[];
  /** Finds the ids of their users again, if any is given by name. */
  readonly resolveCallers?: (() => Promise<readonly ResolvedCaller[]>) | undefined;
  readonly askForRights: (names: readonly string[]) => Promise<{ readonly refused: readonly string[] }>;
  /** Whether all parts of this process listen. */
  readonly isReady: () => boolean;
  readonly onChange: () => void;
}

export class Survey {
  facts: SurveyFacts;
  callers: readonly ResolvedCaller[];
  readonly #options: SurveyOptions;
  readonly #looking: Task;
  readonly #asking: Task;
  readonly #resolving: Task;
  #needs: SurveyNeeds | undefined;
  #sighted: Sighted = new Map();

  constructor(options: SurveyOptions, last: SurveyFacts) {
    this.facts = last;
    this.callers = options.callers;
    this.#options = options;
    this.#looking = new Task(options, { name: 'find the addresses for intentions', run: () => this.#look() });
    this.#asking = new Task(options, { name: 'ask the core nodes about intentions', run: () => this.#ask() });
    this.#resolving = new Task(options, { name: 'find the users of the callers', run: () => this.#resolve() });
    if (options.resolveCallers !== undefined) this.#resolving.want();
  }

  /** Nothing is surveyed before the first call. */
  need(needs: SurveyNeeds): void {
    const isNew = JSON.stringify(needs) !== JSON.stringify(this.#needs);
    this.#needs = needs;
    this.readInterfaces();
    if (!isNew) return;
    this.#looking.want();
    this.#asking.want();
  }

  readInterfaces(): SurveyFacts {
    const [{ clock, machine }, { advertised: host = '' }] = [this.#options, this.#needs!];
    const [interfaces, shared] = [machine.interfaces(), machine.sharedNetworks?.() ?? []];
    const reading = { interfaces, shared, advertised: { host, addresses: this.addressesOf(host) } };
    const { sighted, ...facts } = nextAddresses(
      { ...this.facts, sighted: this.#sighted },
      reading,
      clock.monotonicMs(),
    );
    this.#sighted = sighted;
    this.#found(facts);
    return this.facts;
  }

  /** The addresses that a host name or an address stands for. */
  addressesOf(host: string): readonly string[] {
    const address = canonicalAddress(host);
    if (address !== undefined) return [address];
    return this.facts.resolved.find(([name]) => name === host)?.[1] ?? [];
  }

  close(): void {
    void this.#looking.stop();
    void this.#asking.stop();
    void this.#resolving.stop();
  }

  async #look(cores = this.facts.cores): Promise<number> {
    const { clock, isReady, machine } = this.#options;
    const { advertised, hasGuard, hosts } = this.#needs!;
    const all = new Set([advertised ?? [], cores?.map(({ host }) => host) ?? [], hosts].flat());
    const names = [...all].filter((host) => host !== '' && canonicalAddress(host) === undefined).slice(0, namesMax);
    const resolved = await Promise.all(
      names.map(async (name) => {
        const found = await withDeadline(clock, timeoutMs, machine.lookup(name), () => []);
        const addresses = distinct(found.flatMap((address) => canonicalAddress(address) ?? []));
        return [name, addresses.length > 0 ? addresses : this.addressesOf(name)] as const;
      }),
    );
    this.#found({ resolved, ...(hasGuard && isReady() && { ownPlaces: await machine.ownPlaces() }) });
    this.readInterfaces();
    return lookMs;
  }

  async #resolve(): Promise<number> {
    const [last, callers] = [this.callers, await this.#options.resolveCallers!()];
    this.callers = callers;
    if (JSON.stringify(callers) !== JSON.stringify(last)) this.#options.onChange();
    return callers.some(({ isTransient }) => isTransient) ? usersMs.transient : usersMs.usual;
  }

  async #ask(): Promise<number> {
    const { askForRights, service } = this.#options;
    const { doubted, hasGuard, hosts } = this.#needs!;
    if (hosts.length > 0 || (hasGuard && this.facts.cores === undefined)) {
      const { members } = await service.memberList(MemberListRequest.create({}), outgoingCall({ timeoutMs }));
      const urls = distinct(members.flatMap(({ clientUrls, peerUrls }) => [...clientUrls, ...peerUrls]));
      const cores = urls
        .flatMap((url) => (URL.canParse(url) ? new URL(url) : []))
        .map(({ hostname, port }) => ({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port || 443) }));
      // The first door waits for `cores`, so it also waits for the other ports that it must spare.
      await this.#look(cores);
      this.#found({ cores });
    }
    const asked = doubted.slice(0, namesMax);
    const refused = asked.length === 0 ? [] : (await askForRights(asked)).refused;
    this.#found({ granted: asked.filter((name) => !refused.includes(name)) });
    return askMs;
  }

  #found(news: Partial<SurveyFacts>): void {
    const facts = { ...this.facts, ...news };
    if (JSON.stringify(facts) === JSON.stringify(this.facts)) return;
    this.facts = facts;
    this.#options.onChange();
  }
}

/** Longer than the next holder of a floating address needs to find and publish it. */
const leavingMs = 4_000;
/** Further ones are neither places nor addresses of callers, except for those that are `published`. */
const outwardMax = 32;
const isLinkLocal = memberTest(['169.254.0.0/16', 'fe80::/10']);

interface MachineAddresses {
  /** All that it has now, except for loopback. */
  readonly addresses: readonly string[];
  /** The advertised address, and the other IPv4 addresses of its interface. */
  readonly published: readonly string[];
  /** Those, and all others that only this machine has or has just had. */
  readonly outward?: readonly string[];
  /** Those of `outward` that it neither has nor has just had. It does not call from them. */
  readonly lacked?: readonly string[];
  /** The networks that many machines have, like that of `docker0`. */
  readonly shared?: readonly string[];
}

interface AddressReading {
  /** The addresses of each interface. Empty if they cannot be read. */
  readonly interfaces: readonly (readonly string[])[];
  readonly shared: readonly string[];
  /** An address or a host name, and the addresses that it stands for. */
  readonly advertised: { readonly host: string; readonly addresses: readonly string[] };
}

/** When each outward address was last seen, on the monotonic clock. */
type Sighted = ReadonlyMap<string, number>;

/** Decides which addresses stand for a machine (rule 5 of DESIGN.md). */
export function nextAddresses(
  last: MachineAddresses & { readonly sighted: Sighted },
  { advertised, interfaces, shared }: AddressReading,
  nowMs: number,
): MachineAddresses & { readonly sighted: Sighted } {
  const isLoopback = ownAddressTest([]);
  const isUsable = (address: string): boolean => isIPv4(address) && !isLoopback(address);
  const own = advertised.addresses.filter((address) => !isLoopback(address));
  // Debian gives the name of the machine a loopback address, so its first interface stands in.
  const isOwnName = canonicalAddress(advertised.host) === undefined && advertised.addresses.some(isLoopback);
  const beside = interfaces.find((list) => list.some((it) => (isOwnName ? isUsable(it) : own.includes(it))));
  const isUnknown = own.length === 0 || interfaces.length === 0;
  const isUnchanged = beside === undefined && isUnknown && own.every((address) => last.published.includes(address));
  const published = isUnchanged ? last.published : distinct([...own, ...(beside ?? []).filter(isUsable)]);
  if (interfaces.length === 0) return { ...last, published, outward: distinct([last.outward ?? [], published].flat()) };

  const addresses = distinct(interfaces.flat().filter((it) => !isLoopback(it)));
  const isShared = memberTest(shared);
  const present = addresses.filter((it) => !isLinkLocal(it) && (!isShared(it) || beside?.includes(it)));
  const sighted = new Map([
    ...[...last.sighted].filter(([, atMs]) => nowMs - atMs < leavingMs),
    ...present.slice(0, outwardMax).map((address) => [address, nowMs] as const),
  ]);
  const lacked = published.filter((it) => !addresses.includes(it) && !sighted.has(it));
  return { addresses, published, outward: distinct([...published, ...sighted.keys()]), lacked, shared, sighted };
}
