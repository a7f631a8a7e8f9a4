// How far a move from Consul is, what still depends on Consul, and whether a lock can have two
// holders. `sync-findings.ts` says whether the bridge works. Pure.

import { formatDuration } from '../../common/runtime/units.ts';
import type { Instance } from '../../registry/records/instances/instance.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import { isSyncNode } from '../../registry/records/names/node-name.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { type KeysRecord, serversService } from '../../registry/records/sync/consul-bridge.ts';
import { listed } from '../format/columns.ts';
import type { ListedBridge } from '../reads/bridge-read.ts';
import { type Finding, ok, problem, warning } from './finding.ts';

const subject = 'consul';
const copyKeys = '"rollcall sync consul --copy-keys"';

export interface MoveFacts {
  readonly bridges: readonly ListedBridge[];
  readonly nodes: readonly Pick<Node, 'name' | 'external' | 'consulForward'>[];
  readonly instances: readonly Pick<Instance, 'node' | 'service' | 'sourceNode'>[];
  /** How many are held in our own store. */
  readonly locks: number;
  /** The names of copied prepared queries that one of our own hides. */
  readonly hiddenQueries: readonly string[];
  readonly nowMs: number;
}

/** What one Consul has, and we have only as a copy. */
interface Remainder {
  readonly bridge: ListedBridge;
  readonly hosts: readonly string[];
  /** Nodes without an agent, with their services, as far as they have not been taken over. */
  readonly external: readonly string[];
  /** Those without any instance of our own. */
  readonly services: readonly string[];
  /** Instances on hosts that have moved. */
  readonly leftBehind: readonly string[];
  /** Instances on Consul's servers, which are no hosts to move. */
  readonly onServers: readonly string[];
  readonly isEmpty: boolean;
}

export function consulFindings(facts: MoveFacts): Finding[] {
  const hosts = facts.nodes.filter(({ external, name }) => external === undefined && !isSyncNode(name));
  const ours = { ...facts, nodes: hosts };
  const remainders = facts.bridges.map((bridge) => remainderOf(bridge, facts, hosts));
  return [
    ...remainders.flatMap((remainder) => progressFindings(remainder, hosts.length)),
    ...lockFindings(ours, remainders),
    ...queryFindings(facts),
    ...nextStep(ours, remainders),
  ];
}

function remainderOf(
  bridge: ListedBridge,
  { bridges, instances, nodes }: MoveFacts,
  moved: MoveFacts['nodes'],
): Remainder {
  const copies = instances.filter(({ node }) => node === bridge.node);
  const imported = copies.filter(({ service }) => service !== serversService);
  const own = instances.filter(({ node }) => !bridges.some((each) => each.node === node));
  const isOwnService = among(own.map(({ service }) => service));
  const isServer = among(
    copies.flatMap(({ service, sourceNode = '' }) => (service === serversService ? sourceNode : [])),
  );
  const hasMoved = among(moved.map(({ name }) => name));
  const isKnown = among(nodes.map(({ name }) => name));
  const isExternal = among(bridge.externalNodes);
  const isHandedOver = among(bridge.handedOver);
  const instancesOn = (isChosen: (host: string) => boolean): string[] =>
    imported.flatMap(({ service, sourceNode = '' }) => (isChosen(sourceNode) ? `${service} on ${sourceNode}` : []));
  const hosts = bridge.consulNodes.filter((name) => !hasMoved(name) && !isServer(name) && !isExternal(name));
  const isInUse = among(imported.map(({ sourceNode = '' }) => sourceNode));
  const external = [
    ...instancesOn((host) => isExternal(host) && !hasMoved(host)),
    ...bridge.externalNodes.filter((name) => !isKnown(name) && !isInUse(name)),
  ];
  return {
    bridge,
    hosts,
    external,
    services: [...new Set(imported.map(({ service }) => service))].filter((service) => !isOwnService(service)),
    leftBehind: instancesOn((host) => hasMoved(host) && !isHandedOver(host)),
    onServers: instancesOn((host) => isServer(host) && !hasMoved(host)),
    isEmpty: hosts.length + external.length + imported.length === 0,
  };
}

function progressFindings(
  { bridge, external, hosts, leftBehind, onServers, services }: Remainder,
  moved: number,
): Finding[] {
  const { exports, isCurrent, node } = bridge;
  const age = isCurrent ? '' : ', as far as the bridge last knew';
  const findings = [ok(subject, `${node}: ${moved} of ${moved + hosts.length} hosts have moved${age}`)];
  const lists = [
    ['hosts only in Consul', hosts],
    ['services only in Consul', services],
    ["instances on Consul's servers", onServers],
  ] as const;
  for (const [what, names] of lists)
    if (names.length > 0) findings.push(ok(subject, `${node}: ${what}: ${listed(names)}`));
  if (external.length > 0) {
    const text = `${node}: external nodes, which have no agent, are only in Consul: ${listed(external)}`;
    findings.push(warning(subject, text, 'take them over with "rollcall sync consul --copy-services"'));
  }
  if (leftBehind.length > 0) {
    const text = `${node}: instances that a moved host has only in Consul's agent: ${listed(leftBehind)}`;
    findings.push(warning(subject, text, "register them with Rollcall on that host before you stop Consul's agent"));
  }
  if (!exports && moved > 0 && hosts.length > 0) {
    const text = `${node} does not export, so clients of Consul do not find what is registered only with Rollcall`;
    findings.push(warning(subject, text, 'run "rollcall sync consul" with --export'));
  }
  return findings;
}

/** Different URLs prove nothing: each host may forward to the Consul agent beside it. */
function lockFindings(facts: MoveFacts, remainders: readonly Remainder[]): Finding[] {
  const forwarding = facts.nodes.flatMap(({ consulForward: url, name }) => (url ? `${name} (${url})` : []));
  const others = facts.nodes.flatMap(({ consulForward: url, name }) => (url ? [] : name));
  if (forwarding.length === 0) {
    return others.length === 0 ? [] : remainders.map((remainder) => ownStoreFinding(remainder, facts));
  }
  const findings = [ok(subject, `hosts that forward keys and locks to Consul: ${listed(forwarding)}`)];
  const copied = facts.bridges.find(({ keysCopied }) => keysCopied !== undefined)?.keysCopied;
  const finish = 'keep the programs that write keys or hold locks stopped until no host has --consul-forward';
  if (others.length > 0) {
    const text = `a lock can have two holders, because these hosts do not forward to Consul: ${listed(others)}`;
    findings.push(problem(subject, text, copied === undefined ? 'start them with --consul-forward URL' : finish));
  } else if (copied !== undefined) {
    const text = `${copyText(copied, facts.nowMs)}, but every host still forwards, so the copy gets no changes`;
    findings.push(warning(subject, text, `${finish}; if they have run since, repeat ${copyKeys}`));
  }
  return findings;
}

/** No host forwards. */
function ownStoreFinding({ bridge: { keysCopied, node }, hosts }: Remainder, { locks, nowMs }: MoveFacts): Finding {
  if (keysCopied !== undefined) {
    const text = `${node}: ${copyText(keysCopied, nowMs)}, and no host forwards`;
    if (hosts.length === 0) return ok(subject, text);
    const advice = "move those hosts, or make sure that none of their programs uses Consul's keys or locks";
    return warning(subject, `${text}, but the hosts that have not moved still get Consul's keys and locks`, advice);
  }
  const text = `${node}: no host forwards to Consul, and its keys have not been copied`;
  const advice = `if programs use keys or locks, start every host with --consul-forward URL, or switch with ${copyKeys}`;
  return locks > 0 && hosts.length > 0
    ? problem(subject, `${text}; the locks held here (${locks}) can have a second holder in Consul`, advice)
    : warning(subject, `${text}; programs on moved hosts get other keys and locks than Consul has`, advice);
}

function queryFindings({ hiddenQueries }: MoveFacts): Finding[] {
  if (hiddenQueries.length === 0) return [];
  const text = `hosts that have moved answer another prepared query than Consul for: ${listed(hiddenQueries.map(quoted))}`;
  return [warning(subject, text, 'both systems have a query with this name; delete one of them')];
}

function nextStep({ nodes }: MoveFacts, remainders: readonly Remainder[]): Finding[] {
  const isForwarding = nodes.some(({ consulForward }) => consulForward !== undefined);
  return remainders.flatMap(({ bridge: { isCurrent, keysCopied, node }, isEmpty }) => {
    if (!isEmpty || !isCurrent) return [];
    const steps = [
      ...(keysCopied === undefined ? [`stop the programs that write keys or hold locks, run ${copyKeys}`] : []),
      ...(isForwarding ? ['start every host without --consul-forward'] : []),
    ];
    const last = ['stop the bridge, run "rollcall sync consul --remove", stop Consul'];
    return ok(
      subject,
      `${node}: no host or service is left in Consul; next: ${(steps.length > 0 ? steps : last).join(', ')}`,
    );
  });
}

function copyText({ at, keys }: KeysRecord, nowMs: number): string {
  return `the keys (${keys}) were copied ${formatDuration(Math.max(1, Math.round((nowMs - at) / 1000)) * 1000)} ago`;
}

/** Both registries ignore the case of names. */
function among(names: readonly string[]): (name: string) => boolean {
  const known = new Set(names.map((name) => name.toLowerCase()));
  return (name) => known.has(name.toLowerCase());
}
