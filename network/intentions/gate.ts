// Applies intentions to the connections that a host opens for others: for the clients of its proxy, and
// for checks from its API. The kernel trusts the host, so without this gate it would be a way around the rules.

import { isIP, isIPv4 } from 'node:net';
import type { HostPort } from '../../common/config/host-port.ts';
import { canonicalAddress, memberTest } from '../../common/host/network.ts';
import { TransientListeners } from '../../common/runtime/transient-map.ts';
import type { Changes } from '../../common/runtime/wait.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import type { DeniedCaller } from '../../registry/records/intentions/guard-records.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { programsOf } from './callers.ts';
import type { MachineFacts } from './facts.ts';
import type { FirewallRule, Plan, Sender } from './plan.ts';
import { Verdicts } from './verdict.ts';

export type Refused = Pick<DeniedCaller, 'kind' | 'service' | 'wasRefused' | 'who'>;

export interface GateView {
  readonly plan: Plan;
  readonly machine: Pick<MachineFacts, 'addresses' | 'callers' | 'innerAddresses' | 'probers' | 'published'>;
  readonly intentions: ReadonlyMap<string, StoredIntention>;
  readonly serviceOf: (door: FirewallRule) => string;
}

export interface GateOptions {
  readonly lookup: (name: string) => Promise<readonly string[]>;
  readonly onRefused: (refused: Refused) => void;
  /** Whether the service with this label has an enforced intention that the view lacks. */
  readonly cannotJudge?: (label: string) => boolean;
}

export interface Question {
  /** Without one, the client counts as the whole machine. */
  readonly sender: Sender | undefined;
  readonly place: HostPort;
  readonly instance: Pick<Instance, 'datacenter' | 'service'> | undefined;
  /** The instance is in another datacenter although its name has not failed over, so our intention applies. */
  readonly isStandIn: boolean;
  /** Whether the asker takes the verdicts `try` and `wait`. */
  readonly mayTry: boolean;
  readonly mayWait: boolean;
}

export type Verdict =
  | { readonly kind: 'allow' }
  /** The receiver probably refuses. The proxy dials it, and counts a SYN without an answer as a denial. */
  | { readonly kind: 'try' }
  /** The host name may lead to a guarded port. The proxy must ask about its address, and dial that. */
  | { readonly kind: 'wait'; readonly address: Promise<string | undefined> }
  /** `isProvisional`: see `isUnknown`. */
  | { readonly kind: 'deny'; readonly cause: string; readonly isProvisional: boolean };

const allow: Verdict = { kind: 'allow' };

/** The programs of this machine that an intention allows. */
interface Allowed extends ReturnType<typeof programsOf> {
  readonly service: string;
  readonly intention: StoredIntention;
}

interface State extends GateView {
  readonly verdicts: Verdicts;
  /** By service. */
  readonly allowed: Map<string, Allowed>;
}

export class Gate {
  readonly #options: GateOptions;
  readonly #passed = new TransientListeners();
  /** After each change, the work that the proxy has open must ask again. */
  readonly onChange: Changes = this.#passed.add;
  #state: State | undefined;

  constructor(options: GateOptions) {
    this.#options = options;
  }

  /** With undefined, only `cannotJudge` refuses anybody. */
  set(view: GateView | undefined): void {
    this.#state = view && { ...view, verdicts: new Verdicts(view.plan, view.machine.addresses), allowed: new Map() };
    if (view !== undefined || this.#options.cannotJudge !== undefined) this.#passed.tell();
  }

  /** What the proxy does with one way from a client to an instance. */
  judge({ instance, isStandIn, mayTry, mayWait, place, sender }: Question): Verdict {
    if (this.#state === undefined && !isStandIn) return allow;
    if (mayWait && this.#state?.verdicts.hasPort(place.port) && isIP(place.host) === 0) {
      const address = this.#options.lookup(place.host).then((all) => all.find((it) => isIPv4(it)) ?? all[0]);
      return { kind: 'wait', address };
    }
    if (mayTry && this.#isGuess(place, instance)) return { kind: 'try' };
    const ofOurs = isStandIn ? this.refusalOfStandIn(sender, instance!.service) : undefined;
    const cause = ofOurs ?? this.refusalOf(sender, place, instance);
    return cause === undefined ? allow : { kind: 'deny', cause, isProvisional: this.isUnknown(sender) };
  }

  /** Why a client of the proxy may not go there. Without a `sender`, the client counts as the whole machine. */
  refusalOf(
    sender: Sender | undefined,
    place: HostPort,
    instance?: Pick<Instance, 'datacenter' | 'service'>,
  ): string | undefined {
    const state = this.#state;
    if (state === undefined) return undefined;
    const door = this.#doorAt(place);
    const kind = sender === undefined ? 'proxy' : typeof sender === 'number' ? 'user' : 'container';
    const refuse = (service: string, wasRefused: boolean): string | undefined =>
      this.#refuse({ service, kind, who: String(sender ?? ''), wasRefused });
    if (door !== undefined) {
      if (door.users === undefined) return undefined;
      if (sender === undefined || !state.verdicts.admits(door, sender))
        return refuse(state.serviceOf(door), door.isEnforced);
      if (!door.isRemote) return undefined;
    }
    // The receiver would drop the SYN, which takes long and looks like its fault.
    const allowed = instance && this.#allowedAt(instance);
    if (allowed === undefined || isAmong(allowed, sender)) return undefined;
    return refuse(allowed.service, allowed.intention.mode === 'enforce');
  }

  /** Why a program that acts as this caller may not use the service. Another caller of its user does not count. */
  refusalOfCaller(caller: string, sender: Sender, name: string): string | undefined {
    const [service, state] = [labelOfService(name), this.#state];
    const intention = state?.intentions.get(service);
    if (state === undefined || intention === undefined) return undefined;
    const { addresses, callers, published } = state.machine;
    const own = { callers: callers.filter((it) => it.isWhole || it.name === caller) };
    if (isAmong({ ...programsOf(own, intention, [...addresses, ...published]), intention }, sender)) return undefined;
    const [kind, setting] =
      typeof sender === 'number' ? (['user', 'USER'] as const) : (['container', 'ADDRESS'] as const);
    const refusal = this.#refuse({ service, kind, who: String(sender), wasRefused: intention.mode === 'enforce' });
    const advice = intention.callers.includes(caller)
      ? `its host needs a guard, and --callers ${caller}=${setting} unless the program runs as root`
      : `"rollcall intention allow ${caller} ${service}" admits it`;
    return refusal && `the intention of ${service} refuses ${caller}; ${advice}`;
  }

  /** Whether any intention allows this caller. */
  allows(caller: string): boolean {
    return this.#state?.intentions.values().some(({ callers }) => callers.includes(caller)) === true;
  }

  /** Why the client may not get an instance of another datacenter in place of ours. No guard of ours checks that. */
  refusalOfStandIn(sender: Sender | undefined, name: string): string | undefined {
    const [service, state] = [labelOfService(name), this.#state];
    const intention = state?.intentions.get(service);
    const isRefused =
      state !== undefined && intention?.mode === 'enforce'
        ? !isAmong({ ...programsOf(state.machine, intention, state.machine.published), intention }, sender)
        : this.#options.cannotJudge?.(service);
    return isRefused ? `the intention of ${service} does not admit this caller to another datacenter` : undefined;
  }

  /**
   * Whether a refusal would only predict the receiver's verdict on this whole machine. The receiver may
   * know it by another address, or may have been opened. It answers each SYN of a core node, which proves nothing.
   */
  #isGuess(place: HostPort, instance: Pick<Instance, 'datacenter' | 'service'> | undefined): boolean {
    const allowed = instance && this.#allowedAt(instance);
    if (allowed?.intention.mode !== 'enforce' || this.#doorAt(place) !== undefined) return false;
    const { addresses, probers } = this.#state!.machine;
    const hasCallers = allowed.users?.length !== 0 || allowed.containers.length > 0;
    return !hasCallers && !probers.some((address) => addresses.includes(address));
  }

  /** Whether the client may be a container that its engine has yet to report. */
  isUnknown(sender: Sender | undefined): boolean {
    return typeof sender === 'string' && this.#state?.machine.innerAddresses.includes(sender) === false;
  }

  /** Why a check from the API may not go there. It may probe its own service on this machine. */
  refusalOfCheck(check: { readonly id: string; readonly service: string }, place: HostPort): string | undefined {
    const door = this.#doorAt(place);
    if (door?.users === undefined) return undefined;
    const service = this.#state!.serviceOf(door);
    if (!door.isRemote && service === labelOfService(check.service)) return undefined;
    return this.#refuse({ service, kind: 'check', who: check.id, wasRefused: door.isEnforced });
  }

  /** Undefined if no intention of this cluster applies to the instance. */
  #allowedAt(instance: Pick<Instance, 'datacenter' | 'service'>): Allowed | undefined {
    if (this.#state === undefined || instance.datacenter !== undefined) return undefined;
    const { allowed, intentions, machine } = this.#state;
    const service = labelOfService(instance.service);
    const intention = intentions.get(service);
    if (intention !== undefined && !allowed.has(service)) {
      const programs = programsOf(machine, intention, [...machine.addresses, ...machine.published]);
      allowed.set(service, { ...programs, intention, service });
    }
    return allowed.get(service);
  }

  #doorAt({ host, port }: HostPort): FirewallRule | undefined {
    if (!this.#state?.verdicts.hasPort(port)) return undefined;
    const address = canonicalAddress(host);
    return address === undefined ? undefined : this.#state.verdicts.doorAt({ address, port });
  }

  #refuse(refused: Refused): string | undefined {
    const { service, wasRefused } = refused;
    this.#options.onRefused(refused);
    return wasRefused
      ? `the intention of ${service} refuses this caller; see "rollcall explain ${service}"`
      : undefined;
  }
}

function isAmong({ containers, intention, users }: Omit<Allowed, 'service'>, sender: Sender | undefined): boolean {
  if (users === undefined || sender === undefined) return users === undefined;
  if (typeof sender === 'number') return users.includes(sender);
  // Behind NAT, a listed address gets in only if the receivers admit this machine.
  const hasCallers = users.length + containers.length > 0;
  return containers.includes(sender) || (hasCallers && memberTest(intention.networks)(sender));
}
