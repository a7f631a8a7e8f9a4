// `sync consul --copy-services`: makes Consul's nodes without an agent, and their services, our own. They
// keep their names and ids, so the bridge takes them for twins, and drops its copies without a gap.
// service-plan.ts decides what may be written.

import { isDeepStrictEqual } from 'node:util';
import { isUnchanged, put, remove } from '../../common/wire/api/txn.ts';
import { callsOf } from '../../registry/records/call-limits.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { instanceRecords } from '../../registry/records/instances/instance-value.ts';
import { parseInstance } from '../../registry/records/layouts/key-layout.ts';
import { failedNodeRecords, type Node, nodeRecords, parseNodeValue } from '../../registry/records/nodes/node.ts';
import { copiedServiceRecords } from '../../registry/records/sync/consul-bridge.ts';
import { changeWithNote } from '../change-author.ts';
import { recordedLeases } from '../reads/node-read.ts';
import { readRows } from '../reads/registry-read.ts';
import { usageError } from '../service-arguments.ts';
import { flag, type Verb } from '../verb.ts';
import { type ConsulNode, readConsulNodes } from './consul-services.ts';
import { type Bridge, defineMode, fromConsul } from './mode.ts';
import { counted, listLines } from './name-list.ts';
import { refusal } from './refusal.ts';
import { type NodePlan, nodePlan, type OurNode, type Register } from './service-plan.ts';
import { doubtAboutLists } from './whole-lists.ts';

/** Names of nodes are in lower case. */
interface OurSide {
  readonly node: (name: string) => OurNode;
  /** The nodes that an agent or a command keeps registered, or did until it failed. */
  readonly hosts: ReadonlySet<string>;
  /** By key. */
  readonly revisions: ReadonlyMap<string, number>;
}

export const copyServices = (register: Register): Verb =>
  defineMode({
    flag: 'copy-services',
    usage: '--consul-addr URL [flags]',
    summary: "registers Consul's external services in Rollcall, so that they outlast the bridge",
    details:
      'External services are those on nodes without an agent. A second run copies what has changed in Consul. It never\n' +
      'deletes anything, and never replaces a host, or a record that somebody has written in Rollcall. It exits with 1\n' +
      'if something could not be copied.',
    options: { 'copy-services': flag('selects this mode') },
    async run(bridge, values) {
      if (!values.copyServices) throw usageError('--copy-services takes no value');
      const { consul, session } = bridge;
      const doubt = await fromConsul(doubtAboutLists(consul));
      const { isFiltered, nodes } = await fromConsul(readConsulNodes(consul));
      // A hidden check could be that of an agent.
      if (isFiltered || doubt !== undefined) {
        const advice = doubt ?? 'it needs "read" for node_prefix "" and service_prefix ""';
        throw refusal(session, `cannot be sure that the token reads all nodes and services: ${advice}`);
      }
      const external = nodes.filter(({ hasAgent }) => !hasAgent);
      const ours = await readOurSide(bridge);
      const plans: NodePlan[] = [];
      for (const theirs of external) plans.push(await copyNode(bridge, theirs, ours, register));
      report(bridge, external, plans);
      const problems = plans.flatMap((plan) => plan.problems);
      if (problems.length > 0) throw refusal(session, 'these could not be copied; register them yourself', problems);
      return 0;
    },
  });

async function copyNode(bridge: Bridge, theirs: ConsulNode, ours: OurSide, register: Register): Promise<NodePlan> {
  const { node, session } = bridge;
  const name = theirs.node.Node.toLowerCase();
  const stored = ours.node(name);
  if (ours.hosts.has(name)) {
    const missing = theirs.services.filter(({ ID }) => !stored.instances.some(({ id }) => id === ID));
    const problems = missing.map(({ ID, Service }) => `${Service}/${ID} on ${name}: a host of Rollcall has that name`);
    return { changes: [], kept: [], problems, copied: [], taken: new Map() };
  }
  const plan = nodePlan(theirs, stored, register, session.clock.wallMs());
  const marks = [...plan.copied];
  // A host that starts meanwhile writes the key of the node, so the first call fails if that is among its changes.
  const calls = [...callsOf(plan.changes, ({ value }) => value.length)];
  if (calls.length === 0 && !isDeepStrictEqual(plan.taken, stored.copied.taken)) calls.push([]);
  for (const changes of calls) {
    // The bridge drops its copy of what is taken, so that is noted with the last records.
    const { taken } = changes === calls.at(-1) ? plan : stored.copied;
    marks.push(...changes.map(({ mark }) => mark));
    const outdated = changes.flatMap(({ key, replaces = key }) => (replaces === key ? [] : replaces));
    const keys = [...changes.map(({ key }) => key), ...outdated];
    const operations = [
      ...changes.map(({ key, value }) => put(key, value)),
      ...outdated.map((key) => remove(key)),
      put(copiedServiceRecords.key(node) + name, copiedServiceRecords.format({ marks, taken })),
    ];
    const compare = keys.map((key) => isUnchanged(key, ours.revisions.get(key) ?? 0));
    if (!(await changeWithNote(session, operations, '', compare)))
      throw refusal(session, `the node ${name} has changed in Rollcall during the copy; run this again`);
  }
  return plan;
}

async function readOurSide({ node: syncNode, session }: Bridge): Promise<OurSide> {
  const hosts = new Set((await recordedLeases(session)).map(({ node }) => node.toLowerCase()));
  const revisions = new Map<string, number>();
  const below = async (prefix: string) =>
    (await readRows(session, prefix)).rows.map((row) => {
      revisions.set(String(row.key), row.modRevision);
      return { ...row, name: String(row.key).slice(prefix.length) };
    });
  const nodes = new Map<string, Node>();
  for (const { name, value } of [...(await below(failedNodeRecords.prefix)), ...(await below(nodeRecords.prefix))]) {
    const parsed = parseNodeValue(value, name);
    if ('node' in parsed && parsed.node.external !== undefined) nodes.set(name.toLowerCase(), parsed.node);
    else hosts.add(name.toLowerCase());
  }
  const instances = new Map<string, Instance[]>();
  for (const { key, value } of await below(instanceRecords.prefix)) {
    const parsed = parseInstance(String(key), value);
    if (parsed === undefined || !('instance' in parsed)) continue;
    const name = parsed.instance.node.toLowerCase();
    if (instances.get(name)?.push(parsed.instance) === undefined) instances.set(name, [parsed.instance]);
  }
  const marks = new Map((await below(copiedServiceRecords.key(syncNode))).map(({ name, value }) => [name, value]));
  const node = (name: string): OurNode => ({
    node: nodes.get(name),
    instances: instances.get(name) ?? [],
    copied: copiedServiceRecords.parse(marks.get(name)),
  });
  return { node, hosts, revisions };
}

function report({ session: { out } }: Bridge, external: readonly ConsulNode[], plans: readonly NodePlan[]): void {
  const changes = plans.flatMap((plan) => plan.changes);
  const services = external.reduce((sum, node) => sum + node.services.length, 0);
  const lines = [
    `Consul has ${counted(external.length, 'external node')} with ${counted(services, 'instance')}; wrote ${counted(changes.length, 'record')}`,
    ...listLines(changes.map(({ replaces, subject }) => `${replaces === undefined ? 'added' : 'replaced'} ${subject}`)),
    ...listLines(plans.flatMap(({ kept }) => kept.map((text) => `kept as it is: ${text}`))),
  ];
  out.write(`${lines.join('\n')}\n`);
  const warn = (text: string, items: readonly string[]): void => {
    for (const line of items.length === 0 ? [] : [`Warning: ${text}`, ...listLines(items)]) out.complain(line);
  };
  warn(
    'Rollcall does not run these checks, so they keep their status until consul-esm or another program reports to one of its hosts:',
    external.flatMap(({ checks, node }) => checks.map(({ CheckID }) => `${CheckID} on ${node.Node}`)),
  );
  warn(
    'a program keeps these up to date in Consul; the copies change only when it registers them with Rollcall:',
    external.flatMap(({ node, services }) =>
      services.flatMap(({ ID, Meta, Service }) => {
        const source = Meta?.['external-source'] ?? node.Meta?.['external-source'];
        return source === undefined ? [] : `${Service}/${ID} on ${node.Node} (${source})`;
      }),
    ),
  );
}
