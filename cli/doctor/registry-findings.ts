// What is wrong with the registry: entries that cannot be read, ports on which nothing listens,
// clocks of agents, and names that this host cannot resolve. Pure.

import { guardAdvice } from '../../network/intentions/refusals.ts';
import { givenNameOf, type Instance, placeText } from '../../registry/records/instances/instance.ts';
import { keeperRecord } from '../../registry/records/keeper/keeper-keys.ts';
import { labelOfService, quoted } from '../../registry/records/names/dns-label.ts';
import { deniedServices, type Node } from '../../registry/records/nodes/node.ts';
import {
  clientProblemStart,
  listensElsewhere,
  parseLimitProblem,
  parseTaskProblem,
} from '../../registry/records/nodes/problem-list.ts';
import { type PortProbes, refusalAdvice, refusalText } from '../explain/port-probes.ts';
import type { UnreadableInstance } from '../reads/registry-read.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const futureToleranceMs = 5_000;

export function unreadableFindings(unreadable: readonly UnreadableInstance[]): Finding[] {
  const advice = 'correct or delete the key: no answer contains it';
  const all = unreadable.map(({ key, problem: why }) => problem('registry', `${key} cannot be read: ${why}`, advice));
  return all.length === 0 ? [ok('registry', 'every entry can be read')] : shortened(all);
}

/** Services whose names have the same DNS label, which leads to only one of them. */
export function labelFindings(instances: readonly Instance[]): Finding[] {
  const names = new Set(instances.map((instance) => givenNameOf(instance).toLowerCase()));
  const shared = [...Map.groupBy(names, labelOfService)].filter(([, all]) => all.length > 1);
  const advice = 'rename one, because they also share their rules, policy and intention';
  return shortened(
    shared.map(([label, all]) => {
      const reached = all.includes(label) ? quoted(label) : 'one of them';
      const text = `the services ${all.sort().map(quoted).join(' and ')} have the DNS name ${label}, which leads only to ${reached}`;
      return problem('registry', text, advice);
    }),
  );
}

/** Answered instances on whose ports nothing listens. */
export function portFindings({ probed, skipped }: PortProbes): Finding[] {
  const silent = probed.filter(({ isListening }) => !isListening);
  const findings = silent.map((probe) => {
    const { instance } = probe;
    const { id, node, service } = instance;
    const place = `${service}/${id} at ${placeText(instance)}${node === '' ? '' : ` on ${node}`}`;
    const text = `${place} is available, but ${refusalText(probe)}`;
    return problem('ports', text, refusalAdvice(probe));
  });
  const more = skipped === 0 ? '' : `; ${skipped} were not tried`;
  if (findings.length === 0)
    return [ok('ports', `available instances that accept connections: ${probed.length}${more}`)];
  return shortened(findings);
}

export function agentClockFindings(instances: readonly Instance[], nowMs: number): Finding[] {
  const ahead = new Map<string, number>();
  for (const { node, since = 0 } of instances) {
    if (since - nowMs > futureToleranceMs) ahead.set(node, Math.max(ahead.get(node) ?? 0, since - nowMs));
  }
  return [...ahead].map(([node, aheadMs]) =>
    problem(
      'clocks',
      `the clock of ${node} is at least ${Math.round(aheadMs / 1000)}s ahead of this host`,
      'synchronize both with NTP; if you have, this ends when the status of its instances next changes',
    ),
  );
}

/** What agents say about themselves: broken definition files and containers, a full disk, … */
export function agentFindings(nodes: readonly Node[]): Finding[] {
  const found = nodes.flatMap(({ name, problems = [] }) =>
    problems
      .filter((text) => parseTaskProblem(text) === undefined && parseLimitProblem(text) === undefined)
      .filter((text) => !text.startsWith(clientProblemStart))
      .map((text) => {
        const advice = adviceForWarning(text);
        return (advice ? warning : problem)('agents', `${name}: ${text}`, advice ?? adviceFor(text, name));
      }),
  );
  return found.length === 0 ? [ok('agents', 'no agent reports a problem')] : shortened(found);
}

/** Undefined for a problem. */
function adviceForWarning(text: string): string | undefined {
  if (text.includes(': has no effect: ')) return 'remove it on that host';
  if (text.includes(listensElsewhere)) return 'let the program listen on the address that clients get, or on all';
  if (text.startsWith('--advertise: ')) return 'start the VPN or the interface on that host';
  if (text.startsWith('NAT leads')) return 'if it is a container, start that host with --docker';
  if (text.includes('install the package conntrack')) return 'install it on that host';
  if (!text.startsWith('--docker-internal:')) return undefined;
  return 'if other machines call these services, use a routed network and publish their ports; see docs/reference/containers.md';
}

function adviceFor(text: string, node: string): string {
  const denied = deniedServices(text);
  if (denied.length > 0) return `rollcall auth setup --agent ${node} --services ${denied.join(',')}`;
  if (text.startsWith('--data-dir')) {
    return 'correct owner, free space or mount of the directory; until then, do not restart the agent';
  }
  if (text.startsWith('lost the definitions')) return 'restart these services, or register them in another way';
  if (text.startsWith('logins:'))
    return 'delete the unused ones with "consul acl token delete" on that host, or set MaxTokenTTL';
  if (text.startsWith('container engine:')) return 'start the engine on that host, or correct --docker of the agent';
  if (text.startsWith('container')) return 'correct the labels or variables of the container';
  if (text.startsWith('--calls-via: ')) return 'start the VPN on that host, or correct --calls-via or --advertise';
  if (text.startsWith('a restore')) return 'repeat the changes of that intention since the backup, and enforce it';
  if (text.startsWith('its guard is of')) return 'run "systemctl restart rollcall-guard" on that host';
  if (text.startsWith('its join token')) return 'restart that host with a token whose --services has these names';
  if (/^(?:no guard runs|its guard does not answer)/.test(text)) return `run ${guardAdvice} on that host`;
  if (/\b(?:guard|intentions)\b/.test(text))
    return 'run "sudo rollcall guard status" on that host, and see docs/reference/guard.md';
  return /clock/.test(text) ? 'synchronize it with NTP' : 'correct the file on that host';
}

/** No keeper can be elected while the cluster refuses the write of its key. */
export function fullStoreKeeperFinding(): Finding {
  return warning(
    'keeper',
    'nobody keeps the registry, because the store is full',
    'free space: see docs/runbooks/full-store.md; hosts elect a keeper once the alarm has ended',
  );
}

/**
 * `keeper`: the value of its key, if there is one. `journalEndMs`: when it wrote the journal last.
 */
export function keeperFinding(keeper: Buffer | undefined, journalEndMs: number | undefined, nowMs: number): Finding[] {
  if (keeper === undefined) {
    const advice =
      'start "rollcall host"; with authentication, a few hosts need the right: "rollcall auth setup --keeper ' +
      'NODE,NODE,NODE"; a separate "rollcall dns" or proxy has it with its user of "rollcall auth setup"';
    return [
      warning(
        'keeper',
        `nobody keeps the registry: there is no journal, and unreachable agents are not looked at`,
        advice,
      ),
    ];
  }
  const name = keeperRecord.parse(keeper).name || 'one process';
  const aheadMs = (journalEndMs ?? 0) - nowMs;
  if (aheadMs > futureToleranceMs) {
    const text = `the times in the journal are up to ${Math.round(aheadMs / 1000)}s ahead of this host: ${name} writes it`;
    return [
      problem('clocks', text, 'synchronize both with NTP; if you have, this ends with the next entry of the journal'),
    ];
  }
  return [ok('keeper', `${name} keeps the registry and writes the journal`)];
}
