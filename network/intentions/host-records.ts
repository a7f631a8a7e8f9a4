// What a host tells the others about intentions: from which addresses its callers connect, at which addresses and ports
// (places) it guards its services, and how far its guard is. Pure.

import {
  type CallerRecord,
  type Confirmation,
  callerKey,
  type GuardReport,
  standbyValue,
} from '../../registry/records/intentions/guard-records.ts';
import { distinct, type GuardedContainer } from './callers.ts';
import type { MachineFacts } from './facts.ts';
import type { Applied } from './host-memory.ts';
import type { Gathered } from './knowledge.ts';
import type { WantedRecord } from './own-records.ts';
import { cannotClose, tokenOf } from './plan.ts';

/** Places and filters follow from the plan that the kernel has, not from the one that it should have. */
export function recordsOf(
  { callers, lacked = [], node, outward }: MachineFacts,
  containers: readonly GuardedContainer[],
  applied: Applied | undefined,
): WantedRecord[] {
  const ofCallers = callers.map(({ name, ...declared }) => {
    // Without a filter to take its place, the end of the whole machine's admission would cut the programs that stay.
    const isWhole = declared.isWhole || applied?.wholeCallers?.includes(name) === true;
    const own = containers.filter((it) => it.isRouted && (isWhole || it.callers.includes(name)));
    const routed = distinct(own.flatMap((it) => it.addresses));
    const addresses = distinct([...outward.filter((it) => !lacked.includes(it)), ...routed]);
    const filters = (applied?.filters ?? []).flatMap(({ caller, ...filter }) => (caller === name ? filter : []));
    const value = JSON.stringify({ addresses, routed, isWhole, filters } satisfies CallerRecord);
    return { key: callerKey(name, node), value, asOf: filters.length > 0 ? applied?.revision : undefined };
  });
  const valueAt = (key: string): string => (applied?.standbyKeys?.includes(key) ? standbyValue : '');
  return [
    ...ofCallers,
    ...(applied?.placeKeys.map((key) => ({ key, value: valueAt(key), asOf: applied.revision })) ?? []),
  ];
}

/** The services in `unclosed` have a denied connection that is still open, and keep their `last` revisions. */
export function confirmationsOf(
  applied: Applied | undefined,
  last: readonly Confirmation[],
  unclosed: readonly (string | undefined)[],
): Confirmation[] {
  return (applied?.confirmed ?? []).map((it) => {
    if (!unclosed.includes(it.service)) return it;
    const { callersRevision = 0, revision = 0 } = last.find(({ service }) => service === it.service) ?? {};
    return { ...it, revision, callersRevision, obstacle: `its guard ${cannotClose}` };
  });
}

export function problemsOf(
  { machine, refused }: Gathered,
  guard: GuardReport['guard'],
  applied: Applied | undefined,
): string[] {
  const problems: string[] = [];
  const programs = machine.callers.flatMap(({ isWhole, name }) => (isWhole ? [] : name));
  if (guard === 'away' && (applied?.confirmed.length ?? 0) > 0) {
    problems.push('its guard does not answer: the last plan stays, but nothing changes or repairs it');
  }
  if (guard === 'none' && programs.length > 0) {
    problems.push(`no guard runs, so these callers are not admitted anywhere: ${programs.join(', ')}`);
  }
  if (machine.via !== undefined && guard === 'none') problems.push('no guard runs, so --calls-via refuses nobody');
  else if (machine.via?.problem !== undefined) problems.push(machine.via.problem);
  const unfiltered = programs.filter((name) => applied?.wholeCallers?.includes(name));
  if (unfiltered.length > 0) {
    problems.push(
      `until its guard has the new plan, these callers are still the whole machine: ${unfiltered.join(', ')}`,
    );
  }
  if (refused.length > 0) problems.push(`its join token does not allow these callers: ${refused.join(', ')}`);
  for (const { gaps, service } of applied?.confirmed ?? []) {
    if (gaps.length > 0) problems.push(`cannot guard ${service}: ${gaps.join('; ')}`);
    if (machine.leads.some(({ port, token }) => port === 0 && token === tokenOf(service)))
      problems.push(`NAT leads a port of ${service} to a container or machine whose own address is not guarded`);
  }
  return problems;
}
