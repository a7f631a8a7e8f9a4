// What keeps intentions from being enforced. What a host reports about its own guard and
// ports is not repeated here. A cluster without intentions and open machines has no findings.

import { KnownRecords } from '../../access/identity/known-records.ts';
import { tokenState } from '../../access/trust/join-records.ts';
import { shellWord } from '../../common/shell-word.ts';
import { guardAdvice } from '../../network/intentions/refusals.ts';
import type { GuardRecords } from '../../network/intentions/review.ts';
import type { HostPermissions } from '../../registry/records/access/join-records.ts';
import { joinPrefix } from '../../registry/records/declaration.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { noNode } from '../../registry/records/intentions/guard-records.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { byService } from '../../registry/resolve/split-parts.ts';
import { listed } from '../format/columns.ts';
import { guardOf, guardTroubles, isProtected, viaTexts } from '../intentions/guard-state.ts';
import { repairAdvice } from '../intentions/intention-record.ts';
import type { Facts } from '../intentions/standing.ts';
import { readGuardRecordsIfAllowed } from '../reads/guard-read.ts';
import { readRowsIfAllowed } from '../reads/registry-read.ts';
import { routingOf } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const subject = 'intentions';

interface Registry {
  readonly instances: readonly Instance[];
  readonly nodes: readonly Node[];
}

export async function intentionFindings(session: Session, { instances, nodes }: Registry): Promise<Finding[]> {
  const { table, unreadable } = routingOf(await readRowsIfAllowed(session, intentionRecords.prefix));
  const records = await readGuardRecordsIfAllowed(session);
  if (records === undefined) return [];
  const [intentions, services] = [table.intentions.byLabel, byService(instances)];
  const findings = [
    unreadable.map(({ key, problem: why }) =>
      problem(subject, `${key} cannot be read: ${why}`, repairAdvice(intentionRecords.nameOf(key))),
    ),
    guardFindings(records, nodes),
    takenAddressFindings(records, nodes),
    [...records.reports].flatMap(([node, { obstacles = [] }]) =>
      obstacles.flatMap((it) => (it.isIdle ? [] : warning(subject, `${it.caller} on ${node}: ${it.text}`, it.advice))),
    ),
    [...intentions].flatMap(([service, intention]) =>
      unguardedFindings({ intention, records, service, instances: services.get(service) ?? [] }),
    ),
    viaFindings(records, { instances, nodes }, intentions),
  ].flatMap(shortened);
  if (intentions.size === 0) return findings;
  const tokens = tokenFindings(new KnownRecords(await readRowsIfAllowed(session, joinPrefix)), session.clock.wallMs());
  const hasGap = [...records.reports.values()].some(({ confirmed }) => confirmed.some(({ gaps }) => gaps.length > 0));
  if (findings.length > 0 || hasGap) return [...findings, ...tokens];
  return [ok(subject, 'every instance of a service with an intention is guarded'), ...tokens];
}

/** Leaves out what the agents report themselves. */
function viaFindings(
  records: GuardRecords,
  { instances, nodes }: Registry,
  intentions: ReadonlyMap<string, Facts['intention']>,
): Finding[] {
  const told = new Set(nodes.flatMap(({ name, problems = [] }) => problems.map((text) => `${name}: ${text}`)));
  const services = byService(instances);
  return [...intentions].flatMap(([service, { mode }]) =>
    viaTexts({ records, service }, services.get(service) ?? []).flatMap((text) => {
      if (told.has(text)) return [];
      told.add(text);
      return (mode === 'enforce' ? problem : warning)(
        subject,
        text,
        'start the VPN, or correct the address or --calls-via',
      );
    }),
  );
}

function guardFindings({ reports }: GuardRecords, nodes: readonly Node[]): Finding[] {
  const complaining = new Set(
    nodes.filter(({ problems }) => problems?.some((text) => text.includes('its guard'))).map(({ name }) => name),
  );
  return [...reports].flatMap(([node, { guard }]) => {
    if (guard !== 'open' && (guard !== 'away' || complaining.has(node))) return [];
    return problem(subject, `${node}: ${guardTroubles[guard].text}`, guardTroubles[guard].advice);
  });
}

/** Any host can claim an address, so only an operator can say that the former one is gone. */
function takenAddressFindings({ callers, places }: GuardRecords, nodes: readonly Node[]): Finding[] {
  const present = new Set([noNode, ...nodes.map(({ name }) => name)]);
  const byAddress = new Map(nodes.map(({ address, name }) => [address, name]));
  const used = [
    ...places,
    ...callers.flatMap(({ addresses, node }) => addresses.map((address) => ({ address, node }))),
  ];
  const taken = used.filter(({ address, node }) => !present.has(node) && byAddress.has(address));
  return Array.from(new Map(taken.map(({ address, node }) => [node, address])), ([node, address]) =>
    problem(
      subject,
      `${byAddress.get(address)} has the address ${address}, but intentions still treat it as that of ${node}`,
      `if ${node} is gone for good, run "rollcall node forget ${shellWord(node)}"`,
    ),
  );
}

function unguardedFindings(facts: Facts): Finding[] {
  const { instances, intention, records, service } = facts;
  const unguarded = instances.filter((it) => !isProtected(facts, it));
  return [...Map.groupBy(unguarded, ({ isGuarded }) => isGuarded)].map(([isOffered, alike]) => {
    const names = alike.map(({ id, node }) => (node === '' ? id : `${id} on ${node}`));
    const text = `no guard protects these instances of ${service}: ${listed(names)}`;
    const needsGuard = alike.some(({ node }) => ['none', 'away'].includes(guardOf(records, node)));
    const start = needsGuard ? `run ${guardAdvice} on their machines; ` : '';
    const advice = `${start}"rollcall intention show ${service}" has the cause for each`;
    if (intention.mode !== 'enforce') return warning(subject, text, advice);
    return problem(
      subject,
      `${text}; readers ${isOffered ? 'still get' : 'skip'} them, but their ports are open`,
      advice,
    );
  });
}

/** Only root may read these records. The host of a core node does not count, because that machine has root's key. */
function tokenFindings({ cores, hosts, tokens }: KnownRecords, nowMs: number): Finding[] {
  const isUnlimited = ({ services }: HostPermissions): boolean => services.includes('*');
  const ids = [...tokens].flatMap(([id, token]) =>
    token.kind === 'host' && token.sync === undefined && tokenState(token, nowMs) === 'valid' && isUnlimited(token)
      ? id
      : [],
  );
  const names = [...hosts].flatMap(([node, host]) =>
    isUnlimited(host) && !isSyncNode(node) && !cores.has(node) ? node : [],
  );
  const limited = 'a token from "rollcall join-token create --services NAME,…"';
  const cases = [
    [
      ids,
      'these join tokens have no --services, so their hosts',
      `run "rollcall join-token revoke ID", and use ${limited}`,
    ],
    [names, 'these hosts have joined without --services, so they', `restart each with ${limited}`],
  ] as const;
  return cases.flatMap(([found, who, advice]) =>
    found.length === 0 ? [] : warning(subject, `${who} may claim any caller: ${listed(found)}`, advice),
  );
}
