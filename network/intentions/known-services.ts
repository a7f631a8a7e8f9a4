// Follows the callers and places of the services that concern one machine. The knowledge of a service
// changes only as a whole: until all that a new intention needs has been read, the last one counts.

import { type FollowedKeys, type FollowKeysOptions, followKeys } from '../../common/client/watch/follow-keys.ts';
import { WatchStream } from '../../common/client/watch/watch-stream.ts';
import type { TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import {
  callerRecords,
  guardEndpointRecords,
  noNode,
  parseEndpointName,
  standbyValue,
} from '../../registry/records/intentions/guard-records.ts';
import type { StoredIntention } from '../../registry/records/intentions/intention.ts';
import { allowedIn } from './callers.ts';
import type { KnownCaller, KnownEndpoint, KnownService, MachineFacts } from './facts.ts';
import type { View } from './footing.ts';
import { heldTest } from './gaps.ts';
import { endpointText, ruleId } from './plan.ts';
import { hasExpired, offerText } from './port-claims.ts';

export interface KnownServicesOptions extends TaskEnvironment {
  readonly service: Service;
  readonly onChange: () => void;
}

export interface Circumstances {
  readonly view: View;
  /** The `filtersOf` a plan that an earlier process has left in the kernel. */
  readonly formerFilters?: readonly number[] | undefined;
}

export class KnownServices {
  readonly #options: KnownServicesOptions;
  readonly #followed = new Map<string, FollowedKeys<unknown>>();
  /** The prefixes that the latest `update` has needed. */
  readonly #needed = new Set<string>();
  #stream: WatchStream | undefined;

  constructor(options: KnownServicesOptions) {
    this.#options = options;
  }

  /** Without `isComplete`, some services are missing or are as in `last`. */
  update(
    machine: MachineFacts,
    intentions: ReadonlyMap<string, StoredIntention>,
    last: readonly KnownService[],
    { formerFilters = [], view }: Circumstances,
  ): { readonly services: readonly KnownService[]; readonly isComplete: boolean } {
    const here = new Set([...machine.offers, ...machine.claims, ...machine.gaps].map(({ service }) => service));
    const isHeld = heldTest(machine);
    const held = new Set(machine.claims.flatMap((claim) => (isHeld(claim.address) ? offerText(claim) : [])));
    // Only the places of other machines say whether one of them has the address of such an instance.
    const mayFloat = machine.offers.filter((it) => it.host !== '' && !held.has(offerText(it))).map((it) => it.service);
    const before = new Map(last.map((known) => [known.service, known]));
    let isComplete = true;
    this.#needed.clear();
    const services = [...intentions.keys()].sort().flatMap((service): KnownService | KnownService[] => {
      const [intention, known] = [intentions.get(service)!, before.get(service)];
      const allowed = allowedIn(machine, intention);
      const asWhole = known?.calledBy ?? (allowed.length > 0 ? 'machine' : undefined);
      const wasFiltered =
        formerFilters.length > 0 &&
        [true, false].some((isEnforced) => formerFilters.includes(ruleId(service, 'container', isEnforced)));
      const calledBy = wasFiltered || allowed.some(({ isWhole }) => !isWhole) ? 'programs' : asWhole;
      if (calledBy === undefined && !here.has(service)) return [];
      const scope = calledBy !== undefined || mayFloat.includes(service) ? 'all' : 'own';
      const placesPrefix = `${guardEndpointRecords.prefix}${service}/${scope === 'all' ? '' : `${machine.node}~`}`;
      const places = this.#read(placesPrefix, endpointOf);
      const names = here.has(service) ? [...new Set(intention.callers)] : undefined;
      const lists = names?.map((name) => this.#read(`${callerRecords.prefix}${name}/`, callerOf));
      if (places !== undefined && !lists?.includes(undefined)) {
        const denials = this.denialsOf(intention, known);
        const callers = lists?.flatMap((list, at) => list!.map((it) => afterDenial(it, denials.get(names![at]!))));
        const clusterId = this.#followed.get(placesPrefix)!.clusterId?.toString(16);
        places.push(...lostEndpoints(known, { clusterId, places }, this.#options.clock.wallMs()));
        if (view === 'behind' || view === 'away') places.push(...withdrawnEndpoints(known, places));
        return { service, intention, callers, denials: [...denials], calledBy, places, scope, clusterId };
      }
      isComplete = false;
      // A caller that was the whole machine until this start needs its filter at once, or receivers would cut it.
      const kept = known?.calledBy === undefined ? known : { ...known, calledBy };
      const isFirstHere = here.has(service) && kept?.callers === undefined;
      const first = { service, intention, places: [], ...kept, callers: [], isUnread: intention.callers.length > 0 };
      // No client is sent to an instance before it is guarded, so its port can be closed until its callers are known.
      return view === 'away' && isFirstHere && first.intention.mode === 'enforce' ? first : (kept ?? []);
    });
    this.#dropUnneeded();
    return { services, isComplete };
  }

  close(): void {
    this.#needed.clear();
    this.#dropUnneeded();
  }

  private denialsOf({ callers, revision }: StoredIntention, known: KnownService | undefined): Map<string, number> {
    const before = new Map(known?.denials);
    const rows = callers.flatMap((name) => {
      const denial = known?.intention.callers.includes(name) ? before.get(name) : known?.intention.revision;
      // A restored cluster uses its revisions a second time.
      return denial !== undefined && denial < revision ? [[name, denial] as const] : [];
    });
    return new Map(rows);
  }

  /** Undefined until the prefix has been read. */
  #read<T>(prefix: string, parse: FollowKeysOptions<T>['parse']): T[] | undefined {
    this.#needed.add(prefix);
    this.#stream ??= new WatchStream(this.#options.service, { ...this.#options, asksProgress: true });
    const keys = this.#followed.getOrInsertComputed(prefix, () =>
      followKeys({ ...this.#options, stream: this.#stream, prefix, parse }),
    );
    return keys.revision > 0 ? ([...keys.values.values()] as T[]) : undefined;
  }

  #dropUnneeded(): void {
    for (const [prefix, keys] of this.#followed) {
      if (this.#needed.has(prefix)) continue;
      keys.close();
      this.#followed.delete(prefix);
    }
  }
}

/** A filter from before a revocation may pass programs that are still denied when this caller is allowed again. */
function afterDenial(caller: KnownCaller, denial = 0): KnownCaller {
  return caller.revision > denial ? caller : { ...caller, filters: [] };
}

function callerOf({ modRevision, value }: KeyValue, node: string): KnownCaller {
  return { ...callerRecords.parse(value), node, revision: modRevision };
}

function endpointOf({ createRevision, key, value }: KeyValue): KnownEndpoint | undefined {
  const place = parseEndpointName(key.toString().split('/').at(-1)!);
  // No receiver waits for the filter of a place that was left, and any other place replaces it.
  const revision = place?.node === noNode ? 0 : createRevision;
  return place && { ...place, revision, ...(String(value) === standbyValue && { isStandby: true }) };
}

/**
 * The places that a calling machine filters although the cluster no longer has them. A restored cluster lacks the
 * places that are newer than its backup. Their guards still admit this machine because it filters them, so it goes on
 * until their hosts have had time to notice. `nowMs` is of the wall clock.
 */
export function lostEndpoints(
  before: KnownService | undefined,
  read: Pick<KnownService, 'clusterId' | 'places'>,
  nowMs: number,
): KnownEndpoint[] {
  if (before?.calledBy !== 'programs') return [];
  const isRestored = (before.clusterId ?? read.clusterId) !== read.clusterId;
  const present = new Set(read.places.map(endpointText));
  return before.places
    .filter((it) => (isRestored || it.goneMs !== undefined) && !present.has(endpointText(it)) && !hasExpired(it, nowMs))
    .map((it) => ({ ...it, node: noNode, revision: 0, goneMs: Math.min(it.goneMs ?? nowMs, nowMs) }));
}

/**
 * Places vanish with their intention, and return with the next. A host that has heard of neither would admit
 * everybody in between, and then cut those connections for an intention that no longer exists.
 */
function withdrawnEndpoints(before: KnownService | undefined, places: readonly KnownEndpoint[]): KnownEndpoint[] {
  if (before?.calledBy === undefined) return [];
  const present = new Set(places.map(endpointText));
  return before.places
    .filter((it) => !present.has(endpointText(it)))
    .map((it) => ({ ...it, node: noNode, revision: 0 }));
}
