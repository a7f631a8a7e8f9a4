// `intention show`: whom the intention of a service allows and refuses, and how well it is enforced.

import { printableLine } from '../../common/printable-text.ts';
import { viaOf } from '../../network/intentions/review.ts';
import { placeText } from '../../registry/records/instances/instance.ts';
import type { DeclaredCaller } from '../../registry/records/intentions/guard-records.ts';
import { columns, listed } from '../format/columns.ts';
import { ageText } from '../format/wall-time.ts';
import { warnOfAlias } from '../reads/routing-read.ts';
import { defineVerb, noOptions } from '../verb.ts';
import { limitNotes, obstacleNotes, unfilteredNotes } from './entry-notes.ts';
import { guardOf, isProtected } from './guard-state.ts';
import { serviceOf } from './input-checks.ts';
import { withRightsAdvice } from './intention-record.ts';
import { readFacts, readStanding, type Standing } from './standing.ts';

export const intentionShow = defineVerb({
  name: 'intention show',
  usage: 'SERVICE',
  summary: 'shows who may call a service, who is or would be refused, and what admits them',
  options: noOptions,
  run({ args, session }) {
    const service = serviceOf(args, 'intention show');
    return withRightsAdvice(async () => {
      await warnOfAlias(session, service);
      const shown = shownOf(await readStanding(session, await readFacts(session, service)));
      session.out.write(
        session.printer.format === 'json' ? `${JSON.stringify(shown)}\n` : textOf(shown, session.clock.wallMs()),
      );
      return 0;
    });
  },
});

function shownOf({ instances, intention, problems, records, refused, service, unconfirmed }: Standing) {
  const hostsOf = (caller: string) =>
    records.callers
      .filter(({ name }) => name === caller)
      .map(({ isWhole, node }) => {
        const { containers = [], users = [] } =
          records.reports.get(node)?.callers.find(({ name }) => name === caller) ?? {};
        return { node, isWhole, users, containers };
      });
  return {
    service,
    ...intention,
    allowed: intention.callers.map((caller) => ({ caller, hosts: hostsOf(caller) })),
    instances: instances.map((it) => ({
      id: it.id,
      node: it.node,
      address: it.address,
      port: it.port,
      isGuarded: isProtected({ records, service }, it),
      isSkipped: intention.mode === 'enforce' && !it.isGuarded,
      guard: guardOf(records, it.node),
      callsVia: viaOf(records, service, it.node)?.interfaces,
    })),
    refused,
    unconfirmed,
    problems: [
      ...problems,
      ...intention.callers.flatMap((caller) => unfilteredNotes(caller, records)),
      ...obstacleNotes(intention.callers, records),
    ],
    limits: limitNotes({ intention, records, service }),
  };
}

function textOf(
  { allowed, instances, limits, mode, networks, problems, refused, service }: ReturnType<typeof shownOf>,
  nowMs: number,
): string {
  const isEnforced = mode === 'enforce';
  const entries = [
    ...allowed.map(({ caller, hosts }) => [caller, listed(hosts.map(hostText)) || 'no host']),
    ...networks.map((network) => [network, '-']),
  ];
  const unguarded = (isSkipped: boolean): string => (isSkipped ? 'NOT GUARDED, so readers skip it' : 'NOT GUARDED');
  const hasVia = instances.some(({ callsVia }) => callsVia);
  const header = ['INSTANCE', 'ADDRESS', 'NODE', 'GUARD', ...(hasVia ? ['CALLS VIA'] : [])];
  const guards = instances.map((it) => [
    it.id,
    placeText(it),
    it.node,
    it.isGuarded ? it.guard : unguarded(it.isSkipped),
    ...(hasVia ? [(it.guard !== 'open' && it.callsVia?.join(', ')) || 'any interface'] : []),
  ]);
  const refusals = refused.flatMap(({ advice, lastMs, seenBy, who }) => [
    `${who}, seen ${ageText(lastMs, nowMs) || 'now'} by ${listed(seenBy)}`,
    `  to admit it: ${advice}`,
  ]);
  const title = `callers of the last day that ${isEnforced ? 'are' : 'would be'} refused:`;
  return [
    `${service}: mode ${mode}, which refuses ${isEnforced ? 'all who are not allowed' : 'nobody'}\n`,
    entries.length === 0 ? 'nobody is allowed\n' : columns(['ALLOWED', 'DECLARED BY'], entries),
    guards.length === 0 ? 'no instance is registered\n' : columns(header, guards),
    refusals.length === 0 ? `${title} none has been reported\n` : section(title, refusals),
    ...(problems.length === 0 ? [] : [section('problems:', problems)]),
    ...(limits.length === 0 ? [] : [section('limits:', limits)]),
  ].join('\n');
}

function hostText({
  containers,
  isWhole,
  node,
  users,
}: Omit<DeclaredCaller, 'name'> & { readonly node: string }): string {
  const programs = isWhole ? ['whole machine'] : [...users.map((id) => `user ${id}`), ...containers];
  return programs.length === 0 ? node : `${node} (${listed(programs)})`;
}

function section(title: string, lines: readonly string[]): string {
  return `${[title, ...lines.map(printableLine)].join('\n  ')}\n`;
}
