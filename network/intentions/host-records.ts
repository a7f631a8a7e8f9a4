// What a host tells the cluster and its operators about intentions. Pure.

import { memberTest } from '../../common/host/network.ts';
import {
  type CallerObstacle,
  type CallerRecord,
  type Confirmation,
  callerKey,
  type GuardReport,
  standbyValue,
} from '../../registry/records/intentions/guard-records.ts';
import type { Intention } from '../../registry/records/intentions/intention.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { distinct, type GuardedContainer, programsOf, type ResolvedCaller } from './callers.ts';
import type { Applied } from './host-memory.ts';
import type { Gathered } from './knowledge.ts';
import type { MachineFacts } from './make-plan.ts';
import type { WantedRecord } from './own-records.ts';
import { cannotClose, tokenOf } from './plan.ts';

const obstaclesMax = 100;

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

/** Rules 4 and 5 of DESIGN.md. */
export function callerObstacles(
  machine: Pick<MachineFacts, 'callers' | 'lacked' | 'published' | 'via'>,
  settings: readonly ResolvedCaller[],
  containers: readonly GuardedContainer[],
  intentions: readonly Intention[],
): CallerObstacle[] {
  const allowing = (caller: string): Intention[] => intentions.filter(({ callers }) => callers.includes(caller));
  const ofUsers = settings.flatMap(({ absentUser, name: caller }): CallerObstacle[] => {
    const text = `the user ${quoted(absentUser ?? '')} does not exist`;
    const advice = 'the caller works as soon as that user exists; if the name is wrong, correct --callers';
    return absentUser === undefined ? [] : [{ caller, text, advice }];
  });
  const isUnset = (caller: string): boolean => !settings.some(({ name }) => name === caller);
  const ofContainers = containers.flatMap(({ refusedCallers: { container = '', names = [] } = {} }) =>
    names.filter(isUnset).map((caller) => ({
      caller,
      isIdle: allowing(caller).every((it) => programsOf(machine, it, machine.published).users === undefined),
      text: `the container ${container} is not this caller, because it is rootless or has no address of its own`,
      advice: `add ${caller}=USER to --callers, for the Unix user who runs it, or let root run it in a bridge network`,
    })),
  );
  // While a VPN is down, its address must not be allowed instead.
  const lacked = machine.via?.problem === undefined ? (machine.lacked ?? []) : [];
  const ofAddresses = lacked.flatMap((address) =>
    machine.callers
      .filter(({ name }) => allowing(name).some(({ networks }) => !memberTest(networks)(address)))
      .map(({ name: caller }) => ({
        caller,
        text: `calls from ${address} are not admitted, because the machine does not have this advertised address`,
        advice: `correct --advertise; if NAT gives it to this machine alone, run "rollcall intention allow ${address} SERVICE", which admits all its programs`,
      })),
  );
  return [...ofUsers, ...ofAddresses, ...ofContainers.sort((a, b) => +a.isIdle - +b.isIdle)].slice(0, obstaclesMax);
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
