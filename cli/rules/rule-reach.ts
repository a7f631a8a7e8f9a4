// Which of the known callers of a service its rules do not reach. docs/reference/clients.md has the whole table.

import { firstNames } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { type DirectKind, directKinds, isScraper } from '../../registry/records/reports/usage-record.ts';
import type { AppliedRule } from '../../registry/records/routing/applied-rule.ts';
import { UsageIndex } from '../../registry/usage/callers.ts';
import { readUsageIfAllowed } from '../reads/usage-read.ts';
import type { Session } from '../session.ts';

const namesMax = 5;

/** By kind of client: its name for people, and the rules that it obeys. */
const reach: Readonly<Record<DirectKind, { readonly name: string; obeys(rule: AppliedRule): boolean }>> = {
  xds: {
    name: 'xDS clients',
    obeys: ({ name, value }) =>
      ['split', 'protocol', 'tag-header', 'max-connections'].includes(name) ||
      (name === 'balance' && value !== 'least'),
  },
  traefik: { name: 'Traefik', obeys: ({ name }) => name === 'split' || name === 'protocol' },
  sdk: { name: 'the SDK', obeys: ({ name }) => name === 'split' },
  watch: { name: 'service resolve --watch', obeys: ({ name }) => name === 'split' },
};

/** Without instances, because only the names of hosts matter. Undefined if the reports cannot be read. */
export async function readCallers(session: Session): Promise<UsageIndex | undefined> {
  const usage = await readUsageIfAllowed(session).catch((error: unknown) => {
    session.out.complain(`Warning: it is unknown whether all clients obey the rules: ${messageOf(error)}`);
    return undefined;
  });
  return usage && new UsageIndex({ usage, instances: [] });
}

/** The hosts on which such clients use the service now; empty if there are none. */
export function hostsOf(index: UsageIndex | undefined, service: string, kind: DirectKind): string {
  const callers = index?.callers(service).filter(({ how, isInUse }) => isInUse && how === kind) ?? [];
  return firstNames([...new Set(callers.map(({ host }) => host))], namesMax);
}

/** A sentence for each kind of direct client that uses the service, and that some of these rules do not reach. */
export function unreachedNotes(
  index: UsageIndex | undefined,
  service: string,
  rules: readonly AppliedRule[],
): string[] {
  return directKinds.flatMap((kind) => {
    const hosts = hostsOf(index, service, kind);
    if (hosts === '') return [];
    const { name, obeys } = reach[kind];
    const names = (some: readonly AppliedRule[]): string => some.map((rule) => rule.name).join(', ');
    const missed = rules.filter((rule) => !obeys(rule));
    const onlyGrpc = kind === 'xds' ? rules.filter((rule) => obeys(rule) && !reach.traefik.obeys(rule)) : [];
    return [
      ...(missed.length > 0 ? [`these rules do not reach ${name} on ${hosts}: ${names(missed)}`] : []),
      ...(onlyGrpc.length > 0 ? [`of the xDS clients, these rules reach gRPC but not Envoy: ${names(onlyGrpc)}`] : []),
    ];
  });
}

/** A sentence that names the programs whose lists of the service have every instance; none if there are none. */
export function splitIgnorerNotes(index: UsageIndex | undefined, service: string): string[] {
  const readers = (index?.callers(service) ?? []).filter(({ ignoresSplit }) => ignoresSplit);
  const scanners = (index?.scanners() ?? []).filter(({ isInUse, program }) => isInUse && !isScraper(program));
  const names = new Set([
    ...readers.map(({ caller, host }) => `${caller?.service ?? 'a program'} on ${host}`),
    ...scanners.map(({ host, program }) => `${program} on ${host} (reads all services)`),
  ]);
  if (names.size === 0) return [];
  const advice = 'see docs/reference/clients.md';
  return [
    `these read Consul's health or catalog API, which has no percentages: ${firstNames([...names], namesMax)}; ${advice}`,
  ];
}
