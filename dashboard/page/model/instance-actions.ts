// What can be done with an instance from this page, and what must be done on its host. A process
// that keeps an instance registered would undo changes made elsewhere, except for a drain: that is
// a mark next to the record.

import type { Hello, InstanceDetails, ServiceDetails } from '../../messages.ts';
import { listed } from '../../usage/usage-messages.ts';
import { type AgentAccess, agentCommand } from './agent-command.ts';
import { counted, namesText } from './usage-text.ts';

export interface OfferedAction {
  readonly name: string;
  /** What it will do, as a sentence. */
  readonly effect: string;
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
  const it = subjectText(service, instance);
  const begin = {
    name: 'Maintenance',
    effect: `Clients will not get ${it} until somebody ends its maintenance.`,
    confirm: 'Begin maintenance',
    method: 'PUT',
    path: `../${maintenance}`,
    takesReason: true,
  } as const;
  const end = {
    name: isNodeInMaintenance ? `End maintenance of ${node}` : 'End maintenance',
    effect: `Clients will get ${isNodeInMaintenance ? `the instances on ${node}` : it} again, if the checks pass.`,
    confirm: isNodeInMaintenance ? 'Put all its instances back' : 'Put it back',
    method: 'PUT',
    path: `../${maintenance}`,
    isUndo: true,
  } as const;
  const remove = {
    name: 'Deregister',
    effect: `The agent will forget ${it}, with its checks.`,
    confirm: `Deregister ${id}`,
    method: 'PUT',
    path: `../${deregister}`,
    isFinal: true,
  } as const;
  return { actions: [...drains, isInMaintenance ? end : begin, remove], commands: [] };
}

function subjectText(service: string, { id, node }: Subject): string {
  return `${id} of ${service}${node === '' ? '' : ` on ${node}`}`;
}

function pathOf(verb: string, service: string, slot: string): string {
  return `data/instance/${verb}?${new URLSearchParams({ service, slot })}`;
}

/** Out of the answers on purpose already, or without a record. */
const undrainable: ReadonlySet<string> = new Set(['maintenance', 'held']);

function drainActions(service: string, instance: Subject): OfferedAction[] {
  const [{ id, slot, state }, it] = [instance, subjectText(service, instance)];
  if (state === 'draining') {
    const path = pathOf('resume', service, slot);
    const effect = `Clients will get ${it} again, if its checks pass.`;
    return [{ name: 'Undo the drain', effect, confirm: 'Put it back', method: 'POST', path, isUndo: true }];
  }
  if (undrainable.has(state)) return [];
  const effect = `Clients will not get ${it} until somebody undoes the drain.`;
  return [{ name: 'Drain', effect, confirm: `Drain ${id}`, method: 'POST', path: pathOf('drain', service, slot) }];
}

function removal(service: string, instance: Subject): OfferedAction {
  const { id, slot } = instance;
  return {
    name: 'Remove',
    effect: `The record of ${subjectText(service, instance)} will be deleted.`,
    confirm: `Remove ${id}`,
    method: 'POST',
    path: pathOf('remove', service, slot),
    isFinal: true,
  };
}

/** The same for all instances of a node, also for those that it registers later. */
export function nodeAction(node: string, isDrained: boolean, instances: number): OfferedAction {
  const request = {
    method: 'POST',
    path: `data/node/${isDrained ? 'resume' : 'drain'}?${new URLSearchParams({ node })}`,
  } as const;
  if (isDrained) {
    const effect = `Clients will get the instances on ${node} again, except those that were drained by themselves.`;
    return { ...request, name: 'Undo the drain', effect, confirm: 'Put the node back', isUndo: true };
  }
  const effect = `Clients will not get the ${counted(instances, 'instance')} on ${node}, or any that it registers later, until somebody undoes the drain.`;
  return { ...request, name: 'Drain', effect, confirm: `Drain all instances on ${node}` };
}

/** For an action that leaves these services without an available instance. Empty if there are none. */
export function lastInstanceText(services: readonly string[]): string {
  if (services.length === 0) return '';
  return `This takes the last available instance of ${namesText(listed(services, 5))}. Clients will find none here.`;
}
