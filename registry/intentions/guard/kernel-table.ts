// Adapter: loads the guard's table with `nft`, finds out whether the kernel still has it, and reads
// what its rules have noted.

import { spawn } from 'node:child_process';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { grouped } from '../../../common/runtime/grouped.ts';
import { canonicalAddress } from '../../model/network.ts';
import { runTool, toolEnvironment } from '../../virtual/network-tools.ts';
import type { Door, Knock, Sender } from '../plan.ts';
import { notedSeconds, notesOf, portsOf, type Ruleset, scriptOf, sendersMax, table } from './ruleset.ts';

/** The objects of libnftables-json(5), as far as they are used. */
interface Listed {
  readonly table?: { readonly flags?: unknown };
  readonly chain?: { readonly name: string };
  readonly rule?: { readonly comment?: string };
  readonly set?: { readonly name: string; readonly elem?: readonly { readonly elem: Element }[] };
}

interface Element {
  readonly val: Sender | { readonly concat: readonly Sender[] };
  /** In seconds. */
  readonly expires?: number;
}

/** Resolves with false if the kernel has these rules already. If it rejects, the kernel keeps what it had. */
export async function ensureRuleset(ruleset: Ruleset): Promise<boolean> {
  const listed = await list('--terse', 'list', 'table', table);
  if (isSame(ruleset, listed)) return false;
  const load = (input: string): Promise<string> => runTool({ argv: ['nft', '-f', '-'], input });
  const namesOf = (kind: 'chain' | 'set'): string[] => listed.flatMap((each) => each[kind]?.name ?? []);
  // Somebody else may have changed the table in a way that only its deletion undoes.
  await load(scriptOf(ruleset, { chains: namesOf('chain'), sets: namesOf('set') })).catch(() =>
    load(scriptOf(ruleset)),
  );
  return true;
}

export async function hasRuleset(ruleset: Ruleset): Promise<boolean> {
  return isSame(ruleset, await list('--terse', 'list', 'table', table));
}

/** A firewall that was saved with an earlier plan brings that back, or adds its rules a second time. */
function isSame({ chains }: Ruleset, listed: readonly Listed[]): boolean {
  if (chains.size === 0) return listed.length === 0;
  const rules = listed.flatMap(({ rule }) => rule ?? []);
  const hasVersion = rules.some(({ comment }) => chains.get('plan_digest')![0]!.endsWith(`"${comment}"`));
  const isDormant = listed.some((each) => each.table?.flags !== undefined);
  return hasVersion && !isDormant && rules.length === [...chains.values()].flat().length;
}

/** The refused senders at the doors whose ports have had one within `withinMs`. */
export async function readKnocks(doors: readonly Door[], withinMs: number): Promise<Knock[]> {
  const ageOf = ({ expires = 0 }: Element): number => Math.max(0, notedSeconds - expires - 1) * 1_000;
  const knocks: Knock[] = [];
  const ages = new Map((await elementsOf('knocked')).map((each) => [each.val, ageOf(each)]));
  for (const [door, same] of grouped(doors, ({ id }) => id)) {
    const ageMs = Math.min(...portsOf(same).flatMap((port) => ages.get(port) ?? []));
    for (const name of ageMs < withinMs ? notesOf(door) : []) {
      const senders = await elementsOf(name);
      for (const each of senders) knocks.push({ door, sender: senderOf(each.val as Sender), ageMs: ageOf(each) });
      if (senders.length >= sendersMax) knocks.push({ door, ageMs });
    }
  }
  return knocks;
}

/** The connections whose guarded port is that of their client, each as `SERVER SERVER_PORT CLIENT_PORT`. */
export async function readAnswered(): Promise<Set<string>> {
  const elements = [...(await elementsOf('answers_ip')), ...(await elementsOf('answers_ip6'))];
  return new Set(elements.flatMap(({ val }) => (typeof val === 'object' ? val.concat.map(senderOf).join(' ') : [])));
}

/** Calls `onChange` when rules of the table may have changed. Rejects when it can no longer tell. */
export function watchTable(onChange: () => void, signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    // The end of its input ends the monitor, so it does not outlive a guard that is killed.
    const script = 'exec 3<&0; (read -r _ <&3; kill 0) & exec nft monitor rules';
    const child = spawn('/bin/sh', ['-c', script], {
      env: toolEnvironment(),
      signal,
      detached: true,
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    // The reload of a large firewall overflows the queue of events.
    child.stdout.on('data', (chunk: Buffer) => (chunk.includes(table) || chunk.includes('ERROR')) && onChange());
    child.on('error', reject).on('exit', () => reject(new Error('"nft monitor" has ended')));
  });
}

function senderOf(value: Sender): Sender {
  return typeof value === 'number' ? value : (canonicalAddress(value) ?? value);
}

async function elementsOf(name: string): Promise<Element[]> {
  return (await list('list', 'set', table, name)).flatMap(({ set }) => set?.elem?.map(({ elem }) => elem) ?? []);
}

/** Empty if the kernel has no such object. */
async function list(...args: readonly string[]): Promise<readonly Listed[]> {
  try {
    return (JSON.parse(await runTool({ argv: ['nft', '--json', ...args] })) as { nftables: Listed[] }).nftables;
  } catch (error) {
    if (messageOf(error).includes('No such file or directory')) return [];
    throw error;
  }
}
