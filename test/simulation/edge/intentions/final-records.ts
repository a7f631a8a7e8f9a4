// What the store and the kernels must have once the faults are over, and no port lingers any more.

import { type GuardRecords, unconfirmedNodes } from '../../../../network/intentions/review.ts';
import type { DeclaredCaller } from '../../../../registry/records/intentions/guard-records.ts';
import { demand } from '../../journal.ts';
import type { GuardedHost } from './guarded-host.ts';
import type { IntentionOperator } from './operator.ts';
import { guardedServices, intentionRules } from './rules.ts';
import { instancesOn } from './workload.ts';

export interface FinalState {
  readonly hosts: readonly GuardedHost[];
  readonly operator: IntentionOperator;
  readonly records: GuardRecords;
  /** The ids of the instances that report their guard. */
  readonly reporting: ReadonlySet<string>;
}

export function checkFinalRecords({ hosts, operator, records, reporting }: FinalState): void {
  const guardedOn = (host: GuardedHost) =>
    instancesOn(host).filter(({ service }) => host.traits.hasGuard && operator.intentionOf(service) !== undefined);
  const guarded = hosts.flatMap(guardedOn);
  expect(
    'the guarded instances',
    reporting,
    guarded.map(({ id }) => id),
  );
  for (const host of hosts) {
    const { callers, containers, guard, name: node, traits } = host;
    const isOwn = (record: { readonly node: string }): boolean => record.node === node;
    const textOf = ({ port, service }: { port: number; service: string }): string => `${service}:${port}`;
    expect(`the places of ${node}`, records.places.filter(isOwn).map(textOf), guardedOn(host).map(textOf));
    const declared = [...callers.map(({ name }) => name), ...(traits.hasGuard ? containers.values() : [])];
    const hasDeparted = ({ containers, isWhole, name, users }: DeclaredCaller): boolean =>
      host.containerNames.has(name) && !declared.includes(name) && !isWhole && containers.length + users.length === 0;
    declared.push(...(records.reports.get(node)?.callers ?? []).filter(hasDeparted).map(({ name }) => name));
    expect(
      `the callers of ${node}`,
      records.callers.filter(isOwn).map(({ name }) => name),
      declared,
    );
    const ports = guard.plan?.doors.flatMap((door) => [...door.ports, ...door.places.map(({ port }) => port)]) ?? [];
    expect(
      `the needless doors of ${node}`,
      ports.filter((port) => !guarded.some((it) => it.port === port)),
      [],
    );
  }
  for (const service of guardedServices) {
    const intention = operator.intentionOf(service);
    const filtering = records.callers.filter(({ filters }) => filters.some((it) => it.service === service));
    const needless = filtering.flatMap(({ name, node }) => (intention?.callers.includes(name) ? [] : node));
    expect(`the needless filters for ${service}`, needless, []);
    if (intention) expect(`the unconfirmed hosts of ${service}`, unconfirmedNodes(records, service, intention), []);
  }
}

function expect(what: string, found: Iterable<number | string>, wanted: readonly string[]): void {
  const [has, wants] = [found, wanted].map((list) => [...new Set(list)].sort().join());
  demand(has === wants, () => `${intentionRules.converges}: ${what} are [${has}], not [${wants}]`);
}
