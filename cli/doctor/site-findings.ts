// What is wrong with zones, other datacenters and policies. A cluster without them has no findings,
// unless its hosts disagree about its name.

import { accessPath } from '../../access/trust/remote-access.ts';
import type { RoutingTable } from '../../registry/catalog/routing-table.ts';
import { type Instance, isServing } from '../../registry/records/instances/instance.ts';
import { intentionRecords } from '../../registry/records/intentions/intention.ts';
import { dayMs } from '../../registry/records/lifetimes.ts';
import { defaultDatacenter } from '../../registry/records/names/dns-label.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { foreignHostRecord } from '../../registry/records/routing/datacenter-record.ts';
import { everyService, policyName } from '../../registry/records/routing/routing-keys.ts';
import { rulesRecords } from '../../registry/records/routing/service-rules.ts';
import { storeOf } from '../cluster-call.ts';
import { ifAllowed } from '../exit-error.ts';
import { linkProblem } from '../reads/remote-session.ts';
import { readRoutingIfAllowed } from '../reads/routing-read.ts';
import type { Session } from '../session.ts';
import { placeInstances } from '../sites/placed-instances.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

/** Each costs a connection to its other datacenters. */
const placedMax = 10;
const namesMax = 5;

export async function siteFindings(
  session: Session,
  { instances, nodes }: { readonly instances: readonly Instance[]; readonly nodes: readonly Node[] },
): Promise<Finding[]> {
  let knowsOthers = true;
  const { table, unreadable } = await readRoutingIfAllowed(session, () => (knowsOthers = false));
  const agents = nodes.filter(({ external }) => external === undefined);
  const advice = 'set it again or remove it: until then, hosts do without it';
  return [
    ...shortened(
      unreadable
        .filter(({ key }) => !key.startsWith(rulesRecords.prefix) && !key.startsWith(intentionRecords.prefix))
        .map(({ key, problem: why }) => problem('policies', `${key} cannot be read: ${why}`, advice)),
    ),
    ...(await linkFindings(session, table)),
    ...nameFindings(table, agents),
    ...(await foreignHostFindings(session, agents)),
    ...policyFindings(table, agents, knowsOthers),
    ...(await failoverFindings(session, table, instances)),
  ];
}

function linkFindings(session: Session, { datacenters }: RoutingTable): Promise<Finding[]> {
  return Promise.all(
    [...datacenters.values()].map(async (record) => {
      const { name, clusterId } = record;
      const why = await linkProblem(session, record);
      const again = `"rollcall datacenter add ${name} --urls …"`;
      if (why !== undefined && record.link !== undefined) {
        const advice =
          'check that cluster and the way to it; if the token of the link was revoked there, ' +
          `run "rollcall datacenter add ${name} --join" with a new one`;
        return problem('datacenters', `${name} cannot be read from this host: ${why}`, advice);
      }
      if (why !== undefined) {
        const file = accessPath(session.global.datacenterDir, name);
        const advice = `check that cluster, the way to it and ${file}; after a move or a restore there, run ${again}`;
        return problem('datacenters', `${name} cannot be read from this host: ${why}`, advice);
      }
      if (clusterId !== '') return ok('datacenters', `${name} can be read from this host`);
      return warning('datacenters', `any cluster at the URLs of ${name} is taken for it`, `run ${again} from here`);
    }),
  );
}

function nameFindings({ datacenters }: RoutingTable, agents: readonly Node[]): Finding[] {
  const names = [...new Set(agents.map(({ datacenter = defaultDatacenter }) => datacenter))];
  if (names.length <= 1 && !names.some((name) => datacenters.has(name))) return [];
  const text = names.map((name) => {
    const hosts = agents.filter(({ datacenter = defaultDatacenter }) => datacenter === name);
    return `${name} (${someNames(hosts)})`;
  });
  const advice =
    'run "rollcall datacenter rename" with a name that no other datacenter has, and give all hosts that --datacenter';
  return [problem('datacenters', `hosts call this datacenter ${text.join(' and ')}`, advice)];
}

async function foreignHostFindings(session: Session, agents: readonly Node[]): Promise<Finding[]> {
  const refused = (await ifAllowed(foreignHostRecord.get(storeOf(session))))?.record;
  if (refused === undefined || session.clock.wallMs() - refused.atMs > dayMs) return [];
  if (agents.some(({ name }) => name === refused.node)) return [];
  const text = `${refused.node} has a join token of this cluster, but was refused as a host of ${refused.datacenter}`;
  return [
    warning('datacenters', text, 'correct its --datacenter, or its token, and revoke the token if it has leaked'),
  ];
}

function policyFindings(
  { datacenters, policies }: RoutingTable,
  agents: readonly Node[],
  knowsOthers: boolean,
): Finding[] {
  const unknown = [...policies].flatMap(([service, policy]) =>
    (policy?.failover ?? [])
      .filter((name) => knowsOthers && !datacenters.has(name))
      .map((name) =>
        problem(
          'policies',
          `${service} fails over to the unknown datacenter ${name}`,
          'add it, or set the policy again',
        ),
      ),
  );
  const zoneless = agents.filter(({ zone }) => zone === undefined);
  if (zoneless.length === 0 || ![...policies.values()].some((policy) => policy?.preferZone)) return shortened(unknown);
  const text = `a policy prefers zones, but these hosts have none: ${someNames(zoneless)}`;
  return [...shortened(unknown), warning('zones', text, 'start them with --zone')];
}

/** Services that are known here, by an instance or by their own policy, and have left. */
async function failoverFindings(session: Session, routing: RoutingTable, all: readonly Instance[]): Promise<Finding[]> {
  const byService = new Map<string, Instance[]>([...routing.policies.keys()].map((name) => [name, []]));
  byService.delete(everyService);
  for (const instance of routing.policies.size === 0 ? [] : all) {
    const name = policyName(instance.service);
    if (byService.get(name)?.push(instance) === undefined) byService.set(name, [instance]);
  }
  const short = [...byService].filter(([service, own]) => {
    const policy = routing.policyOf(service);
    return policy !== undefined && policy.failover.length > 0 && own.filter(isServing).length < policy.minInstances;
  });
  const findings = short.slice(0, placedMax).map(async ([service]) => {
    const { chosen, tiers } = await placeInstances(session, service);
    if (chosen === undefined || chosen.datacenter === tiers[0]!.datacenter) return [];
    return [
      warning('failover', `${service} is served from ${chosen.datacenter}`, `"rollcall explain ${service}" says why`),
    ];
  });
  const more = short.length - placedMax;
  const rest =
    more > 0 ? [warning('failover', `${more} more services have too few instances`, 'run "rollcall explain"')] : [];
  return [...(await Promise.all(findings)).flat(), ...rest];
}

function someNames(nodes: readonly Node[]): string {
  const names = nodes.slice(0, namesMax).map(({ name }) => name);
  return nodes.length > namesMax ? `${names.join(', ')} and ${nodes.length - namesMax} more` : names.join(', ');
}
