// What keeps hosts from enforcing an intention, in words: missing confirmations, guards that are open or
// away, and instances without a guard. Pure.

import { shellWord } from '../../common/shell-word.ts';
import { guardAdvice, type ReviewedIntention } from '../../network/intentions/refusals.ts';
import { type GuardRecords, noReport, viaOf } from '../../network/intentions/review.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import type { Confirmation, GuardReport } from '../../registry/records/intentions/guard-records.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';

type Subject = Pick<ReviewedIntention, 'records' | 'service'>;

export const guardTroubles = {
  away: { text: 'its guard does not answer, so the kernel keeps its last plan', advice: `run ${guardAdvice} there` },
  open: { text: 'it is open, so it enforces nothing', advice: 'run "rollcall guard close" there' },
  none: { text: 'it has no guard', advice: `run ${guardAdvice} there` },
} as const;

export function guardOf({ reports }: GuardRecords, node: string): GuardReport['guard'] {
  return (reports.get(node) ?? noReport).guard;
}

/** `registered`: the names of the nodes that run. */
export function unconfirmedText(subject: Subject, node: string, registered: ReadonlySet<string>): string {
  const cause = registered.has(node)
    ? (troubleOf(subject.records, node) ??
      confirmationOn(subject, node)?.obstacle ??
      'it is slow, or cannot reach the cluster or write its disk; look at "rollcall doctor" and at its log')
    : `it is not registered; start it, or run "rollcall node forget ${shellWord(node)}" if it is gone for good`;
  return `${node} has not confirmed: ${cause}`;
}

/** About the hosts that guard an instance, or filter for an allowed caller, other than those that are `named` already. */
export function weakGuardTexts(
  { intention, records, service }: Omit<ReviewedIntention, 'owners'>,
  named: readonly string[],
): string[] {
  const filters = records.callers.filter(({ isWhole, name }) => !isWhole && intention.callers.includes(name));
  const nodes = new Set([...records.places.filter((it) => it.service === service), ...filters].map(({ node }) => node));
  const weak = [...nodes].filter((node) => ['open', 'away'].includes(guardOf(records, node)) && !named.includes(node));
  return weak.map((node) => `${node}: ${troubleOf(records, node)}`);
}

/** An instance with a gap may still report its guard, so that an upgrade does not take it from its readers. */
export function isProtected(subject: Subject, { address, isGuarded, node, port, ports }: Instance): boolean {
  const exposed = confirmationOn(subject, node)?.exposed ?? [];
  return isGuarded === true && !(ports ?? [{ port }]).some((it) => exposed.includes(`${address} ${it.port}`));
}

/** Why an instance is not protected. */
export function unguardedCause(subject: Subject, { isGuarded, node, port }: Instance): string {
  const gaps = confirmationOn(subject, node)?.gaps.join('; ');
  if (isGuarded) return `${node}: ${gaps || 'it reports a gap'}`;
  if (node === '' || isSyncNode(node)) return 'no host has registered it; register it with the host on its machine';
  if (port === 0) return 'it has no port to guard; register it with one';
  const otherwise = 'it has not guarded this port yet, or did not register the instance itself';
  return `${node}: ${troubleOf(subject.records, node) ?? (gaps || otherwise)}`;
}

/** The instances without a guard, and the ports that guarded instances leave open. */
export function unguardedTexts(subject: Subject, instances: readonly Instance[]): string[] {
  const unguarded = instances.filter((it) => !isProtected(subject, it));
  const named = new Set(unguarded.map(({ node }) => node));
  const others = [...subject.records.reports.keys()].filter((node) => !named.has(node));
  return [
    ...unguarded.map((it) => `${it.id} at ${placeText(it)} is not guarded (${unguardedCause(subject, it)})`),
    ...others.flatMap((node) => confirmationOn(subject, node)?.gaps.map((gap) => `${node}: ${gap}`) ?? []),
  ];
}

function confirmationOn({ records, service }: Subject, node: string): Confirmation | undefined {
  return records.reports.get(node)?.confirmed.find((it) => it.service === service);
}

function troubleOf(records: GuardRecords, node: string): string | undefined {
  const guard = guardOf(records, node);
  return guard === 'running' ? undefined : `${guardTroubles[guard].text}; ${guardTroubles[guard].advice}`;
}

/** Why `--calls-via` refuses even the allowed callers of a service. */
export function viaTexts(
  { records, service }: { readonly records: GuardRecords; readonly service: string },
  instances: readonly Instance[],
): string[] {
  const ofHosts = [...records.reports.keys()].flatMap((node) => {
    const problem = viaOf(records, service, node)?.problem;
    const hasPlace = records.places.some((it) => it.service === service && it.node === node);
    return problem !== undefined && hasPlace ? `${node}: ${problem}` : [];
  });
  const ofInstances = instances.flatMap(({ address, id, node }) => {
    const via = viaOf(records, service, node);
    if (via?.problem !== undefined || !via?.outside.includes(address)) return [];
    return `${node}: ${id} is registered at ${address}, but other machines are admitted only through ${via.interfaces.join(' or ')}; register it without an address`;
  });
  return [...ofHosts, ...ofInstances];
}
