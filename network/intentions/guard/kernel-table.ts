// Adapter: loads the guard's table with `nft`, finds out whether the kernel still has it, and reads
// what its rules have noted.

import * as v from 'valibot';
import { canonicalAddress } from '../../../common/host/network.ts';
import { kernelChanges } from '../../../common/linux/kernel-changes.ts';
import { netlinkChannels } from '../../../common/linux/netlink.ts';
import * as field from '../../../common/records/fields.ts';
import { parseJson } from '../../../common/runtime/json-in.ts';
import { type ListedTable, listSet, listTable, loadScript } from '../../nft/nft.ts';
import { readPortSet } from '../../nft/port-sets.ts';
import type { DeniedPacket, FirewallRule, Lead, Sender } from '../plan.ts';
import { type Ruleset, recordedSeconds, scriptOf, sendersMax, table } from './nft-table.ts';
import { natSetsOf, newsSets, portsOf, senderSetsOf, tokensOf } from './ruleset.ts';

const sender = v.union([v.number(), v.string()]);
/** `expires` is in seconds. */
const element = v.object({
  val: v.union([sender, v.object({ concat: v.array(sender) })]),
  expires: v.optional(v.number()),
});
type Element = field.Value<typeof element>;

/** The objects of libnftables-json(5), as far as they are used. */
const listing = v.object({
  nftables: v.array(v.object({ set: v.optional(v.object({ elem: field.list(v.object({ elem: element })) })) })),
});

export type Leads = Readonly<{ ports: string; all: readonly Lead[] }>;

/** Resolves with false if the kernel has these rules already. If it rejects, the kernel keeps what it had. */
export async function ensureRuleset(ruleset: Ruleset): Promise<boolean> {
  const listed = await listTable(table);
  if (isSame(ruleset, listed)) return false;
  // Somebody else may have changed the table in a way that only its deletion undoes.
  await loadScript(scriptOf(ruleset, listed)).catch(() => loadScript(scriptOf(ruleset)));
  return true;
}

/** Starts no program while neither the rules nor the machine's firewall have changed. */
export class KeptTable {
  readonly #mayHaveChanged = kernelChanges(netlinkChannels.firewallEvents);
  /** The digest of the rules that the kernel was last found to have. */
  #present: string | undefined;
  #isDoubted = false;

  /** The next call of `ensure` lists the table. */
  doubt(): void {
    this.#isDoubted = true;
  }

  /** As `ensureRuleset`. */
  async ensure(ruleset: Ruleset): Promise<boolean> {
    const wanted = ruleset.chains.get('plan_digest')?.[0] ?? '';
    if (!this.#mayHaveChanged() && !this.#isDoubted && wanted === this.#present) return false;
    [this.#present, this.#isDoubted] = [undefined, false];
    const hasLoaded = await ensureRuleset(ruleset);
    this.#present = wanted;
    return hasLoaded;
  }
}

export async function hasRuleset(ruleset: Ruleset): Promise<boolean> {
  return isSame(ruleset, await listTable(table));
}

/** A firewall that was saved with an earlier plan brings that back, or adds its rules a second time. */
function isSame({ chains }: Ruleset, listed: ListedTable | undefined): boolean {
  if (chains.size === 0) return listed === undefined;
  if (listed === undefined || listed.isDormant) return false;
  const { rules } = listed;
  return rules.includes(chains.get('plan_digest')![0]!) && rules.length === [...chains.values()].flat().length;
}

/** The refused senders at the doors whose ports have had one within `withinMs`. */
export async function readDeniedPackets(doors: readonly FirewallRule[], withinMs: number): Promise<DeniedPacket[]> {
  const ageOf = ({ expires = 0 }: Element): number => Math.max(0, recordedSeconds - expires - 1) * 1_000;
  const denials: DeniedPacket[] = [];
  const ages = new Map((await readPortSet(table, newsSets.denied)).map((each) => [each.val, ageOf(each)]));
  const detours = doors.flatMap((door) => (door.detour?.machines.length ? { ...door, id: door.detour.id } : []));
  const outside = doors.flatMap((door) => (door.via ? { ...door, id: door.via.id } : []));
  for (const [door, same] of Map.groupBy([...doors, ...detours, ...outside], ({ id }) => id)) {
    const ageMs = Math.min(...portsOf(same).flatMap((port) => ages.get(port) ?? []));
    for (const name of ageMs < withinMs ? senderSetsOf(door) : []) {
      const senders = await elementsOf(name);
      for (const each of senders) denials.push({ door, sender: senderOf(each.val as Sender), ageMs: ageOf(each) });
      if (senders.length >= sendersMax) denials.push({ door, ageMs });
    }
  }
  return denials;
}

/** `ports` names those of all leads. While they stay the same, `last` is returned, which saves two calls for each service. */
export async function readLeads(doors: readonly FirewallRule[], last?: Leads): Promise<Leads> {
  const [tokens, all] = [tokensOf(doors), [] as Lead[]];
  const ports =
    tokens.length === 0
      ? ''
      : (await readPortSet(table, newsSets.natTargets))
          .map(({ val }) => val)
          .sort()
          .join();
  if (ports === last?.ports) return last;
  for (const token of ports === '' ? [] : tokens) {
    const [near = [], far = []] = await Promise.all(Object.values(natSetsOf(token)).map(elementsOf));
    all.push(
      ...[...near.map(({ val }) => Number(val)), ...(far.length > 0 ? [0] : [])].map((port) => ({ token, port })),
    );
  }
  return { ports, all };
}

/** The connections whose guarded port is that of their client, each as `SERVER SERVER_PORT CLIENT_PORT`. */
export async function readAnswered(): Promise<Set<string>> {
  const elements = [...(await elementsOf('answers_ip')), ...(await elementsOf('answers_ip6'))];
  return new Set(elements.flatMap(({ val }) => (typeof val === 'object' ? val.concat.map(senderOf).join(' ') : [])));
}

function senderOf(value: Sender): Sender {
  return typeof value === 'number' ? value : (canonicalAddress(value) ?? value);
}

async function elementsOf(name: string): Promise<Element[]> {
  const text = await listSet(table, name);
  const listed = text === undefined ? [] : parseJson(listing, text).nftables;
  return listed.flatMap(({ set }) => set?.elem.map(({ elem }) => elem) ?? []);
}
