// What can be done with an instance from this page, and what must be done on its host. A process
// that keeps an instance registered would undo changes made elsewhere, except for a drain: that is
// a mark next to the record.

import type { Hello, InstanceDetails, ServiceDetails } from '../../messages.ts';
import { type AgentAccess, agentCommand } from './agent-command.ts';

export interface OfferedAction {
  readonly name: string;
  /** On the button that carries it out. */
  readonly confirm: string;
  readonly method: 'PUT' | 'POST';
  /** Relative to the page; a reason may be added to it. */
  readonly path: string;
  readonly takesReason?: boolean;
  readonly isFinal?: boolean;
  /** It returns an instance that somebody has taken out of the answers. */
  readonly isUndo?: boolean;
}

export interface Possibilities {
  readonly actions: readonly OfferedAction[];
  /** To be typed on the host of the instance; empty if the page can do the same. */
  readonly commands: readonly string[];
}

type Subject = Pick<
  InstanceDetails,
  'id' | 'slot' | 'node' | 'state' | 'isPermanent' | 'isNodeInMaintenance' | 'foreignLayout'
>;

export function possibilities(
  hello: Hello,
  service: string,
  instance: Subject,
  access: AgentAccess,
  may: ServiceDetails['may'] = { drain: hello.mayWrite, remove: hello.mayWrite },
): Possibilities {
  const { id, node, state, isPermanent, isNodeInMaintenance } = instance;
  if (instance.foreignLayout !== undefined) return { actions: [], commands: [] };
  const isInMaintenance = state === 'maintenance';
  const drains = may.drain ? drainActions(service, instance) : [];
  if (isPermanent) return { actions: may.remove ? [...drains, removal(service, instance)] : drains, commands: [] };
  const subject = isNodeInMaintenance ? 'maintenance' : `service/maintenance/${encodeURIComponent(id)}`;
  const maintenance = `v1/agent/${subject}?enable=${!isInMaintenance}`;
  const deregister = `v1/agent/service/deregister/${encodeURIComponent(id)}`;
  if (hello.role !== 'agent' || hello.name !== node) {
    const paths = node === '' ? [] : [maintenance, deregister];
    return { actions: drains, commands: paths.map((path) => agentCommand(path, access)) };
  }
  if (!may.remove) return { actions: drains, commands: [] };
  const begin = {
    name: 'Maintenance',
    confirm: 'Begin maintenance',
    method: 'PUT',
    path: `../${maintenance}`,
    takesReason: true,
  } as const;
  const end = {
    name: isNodeInMaintenance ? `End maintenance of ${node}` : 'End maintenance',
    confirm: isNodeInMaintenance ? 'Put all its instances back' : 'Put it back',
    method: 'PUT',
    path: `../${maintenance}`,
    isUndo: true,
  } as const;
  const remove = {
    name: 'Deregister',
    confirm: `Deregister ${id}`,
    method: 'PUT',
    path: `../${deregister}`,
    isFinal: true,
  } as const;
  return { actions: [...drains, isInMaintenance ? end : begin, remove], commands: [] };
}

function pathOf(verb: string, service: string, slot: string): string {
  return `data/instance/${verb}?${new URLSearchParams({ service, slot })}`;
}

/** Out of the answers on purpose already, or without a record. */
const undrainable: ReadonlySet<string> = new Set(['maintenance', 'held']);

function drainActions(service: string, { id, slot, state }: Subject): OfferedAction[] {
  if (state === 'draining') {
    const path = pathOf('resume', service, slot);
    return [{ name: 'Undo the drain', confirm: 'Put it back', method: 'POST', path, isUndo: true }];
  }
  if (undrainable.has(state)) return [];
  return [{ name: 'Drain', confirm: `Drain ${id}`, method: 'POST', path: pathOf('drain', service, slot) }];
}

function removal(service: string, { id, slot }: Subject): OfferedAction {
  return {
    name: 'Remove',
    confirm: `Remove ${id}`,
    method: 'POST',
    path: pathOf('remove', service, slot),
    isFinal: true,
  };
}

/** The same for all instances of a node, also for those that it registers later. */
export function nodeAction(node: string, isDrained: boolean): OfferedAction {
  const path = `data/node/${isDrained ? 'resume' : 'drain'}?${new URLSearchParams({ node })}`;
  return isDrained
    ? { name: 'Undo the drain', confirm: 'Put the node back', method: 'POST', path, isUndo: true }
    : { name: 'Drain', confirm: `Drain all instances on ${node}`, method: 'POST', path };
}
