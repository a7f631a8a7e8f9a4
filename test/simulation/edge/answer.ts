// What a client gets from a process, in a form that the invariants can compare. This is the only way
// in which they see a reader while the run lasts.

import type { Instance } from '../../../registry/records/instances/instance.ts';
import { obstacleText, type Query } from '../../../registry/resolve/resolution.ts';
import type { Resolver } from '../../../registry/resolve/resolver.ts';

export interface Known {
  readonly kind: 'found' | 'absent';
  readonly datacenter: string;
  /** The slots of the instances that a client may use. */
  readonly returned: readonly string[];
  /** Every instance with its state, whether it may be used or not. */
  readonly listed: readonly Instance[];
  readonly index: number;
}

/** `pending`: the client waits. */
export type Answer = Known | { readonly kind: 'pending' } | { readonly kind: 'error'; readonly why: string };

export function answerOf(resolver: Resolver, query: Query): Answer {
  const resolution = resolver.resolve(query);
  if (resolution.kind === 'pending') return resolution;
  if (resolution.kind === 'unavailable') return { kind: 'error', why: obstacleText(resolution.obstacle) };
  const { kind, tier } = resolution;
  const listed: Instance[] = [];
  for (const { instance } of tier.selection.members()) listed.push(instance);
  const returned = tier.selection.serving.map(({ instance }) => instance.slot);
  return { kind, datacenter: tier.datacenter, returned, listed, index: resolver.indexOf(query) };
}

export function isSame(a: Known, b: Known): boolean {
  const isUnchanged =
    a.listed.length === b.listed.length &&
    a.returned.length === b.returned.length &&
    a.listed.every((instance, at) => instance === b.listed[at]);
  return isUnchanged || textOf(a) === textOf(b);
}

export function textOf({ listed, returned }: Known): string {
  const states = listed.map((it) => `${it.slot} ${stateOf(it)}`).sort();
  return `${returned.length} of [${states.join(', ')}]`;
}

export function stateOf(instance: Instance | undefined): string {
  return instance === undefined ? 'missing' : `${instance.status}${instance.hold === undefined ? '' : ' and held'}`;
}
