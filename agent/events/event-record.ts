// An event as the cluster stores it, whom its filters mean, and what Consul's clients get. Pure.
//
// Clients compute an event's index from its id: they combine its two halves with XOR. The first half is the
// random name of the key, and the second is chosen so that the index is the revision. So indexes only grow.
//
// Worked example: the key 00000000000000f0 at revision 3 has the id 00000000-0000-00f0-0000-0000000000f3.

import { FilterProblem, LinearPatterns } from '../../common/consul/linear-pattern.ts';
import { eventRecords, type UserEvent } from '../../registry/records/kv/kv-records.ts';

export interface FiredEvent extends UserEvent {
  readonly id: string;
  readonly revision: number;
}

export interface Recipient {
  readonly node: string;
  readonly services: readonly { readonly id: string; readonly tags: readonly string[] }[];
}

export const eventKey = (bits: bigint): string => eventRecords.key(hex(bits));

/** Undefined unless the key and the value are those of an event. */
export function parseEvent(key: string, value: string, revision: number): FiredEvent | undefined {
  const half = eventRecords.nameOf(key);
  const event = eventRecords.parse(value);
  if (!/^[\da-f]{16}$/.test(half) || event === undefined) return undefined;
  const digits = half + hex(BigInt(`0x${half}`) ^ BigInt(revision));
  return { ...event, revision, id: digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') };
}

/** As in Consul, the filter for services is about their ids. Throws a FilterProblem. */
export function filterOf(event: UserEvent): (recipient: Recipient) => boolean {
  const patterns = new LinearPatterns();
  const testOf = (source: string): ((text: string) => boolean) =>
    source === '' ? () => true : patterns.compile(source);
  const [isNode, isService, isTag] = [testOf(event.node), testOf(event.service), testOf(event.tag)];
  return ({ node, services }) =>
    isNode(node) &&
    (event.service === '' || services.some(({ id, tags }) => isService(id) && (event.tag === '' || tags.some(isTag))));
}

/** A filter that cannot be evaluated means nobody. */
export function isMeantFor(event: UserEvent, recipient: Recipient): boolean {
  try {
    return filterOf(event)(recipient);
  } catch (error) {
    if (error instanceof FilterProblem) return false;
    throw error;
  }
}

export function eventShape(event: FiredEvent): Record<string, unknown> {
  return {
    ID: event.id,
    Name: event.name,
    Payload: event.payload || null,
    NodeFilter: event.node,
    ServiceFilter: event.service,
    TagFilter: event.tag,
    Version: 1,
    LTime: event.revision,
  };
}

function hex(bits: bigint): string {
  return bits.toString(16).padStart(16, '0');
}
