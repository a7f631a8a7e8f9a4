// The resolver's result for the encoder: an answer as data and its source, so that it can be cached
// until that changes. The records of instances are built one instance at a time, because an answer
// may have room for only 20 of 5,000.

import type { InstanceEntry, Versioned } from '../../registry/catalog/selection.ts';
import type { Candidates } from '../../registry/resolve/client-order.ts';
import type { UseMark } from '../../registry/usage/use-mark.ts';
import type { Name } from '../wire/name.ts';
import type { ExtendedError, Rcode } from '../wire/protocol.ts';
import type { AnswerRecord, ResourceRecord } from '../wire/record.ts';

export interface Question {
  readonly name: Name;
  readonly type: number;
  /** The address of the client. Only the answers for virtual names depend on it. */
  readonly client?: string;
}

/** Instances that have records of the requested type, and a function that builds these. */
export interface InstanceRecords extends Candidates {
  /** `weight`: the one that the split gives the instance, instead of its own. */
  readonly recordsOf: (member: InstanceEntry, weight?: number) => readonly AnswerRecord[];
  /** Two or more parts of `members`, of which each response has only one. */
  readonly sides?: readonly Side[] | undefined;
}

/** The instances of one tag of a split. */
export interface Side {
  /** How often a response has them, compared with the other sides. */
  readonly share: number;
  readonly members: readonly InstanceEntry[];
}

export type AnswerRecords = readonly AnswerRecord[] | InstanceRecords;

export interface Answer {
  readonly rcode: Rcode;
  /** In no particular order and possibly with duplicates; the encoder handles both. */
  readonly answers: AnswerRecords;
  readonly authority: readonly ResourceRecord[];
  /** The answer is valid while this keeps its version; undefined if it must not be cached. */
  readonly dependsOn: Versioned | undefined;
  /** It is from the last known state of another datacenter. */
  readonly isStale?: boolean;
  /** Counts the clients that get it. */
  readonly use?: UseMark | undefined;
}

/** An error of ours, or a question that we do not answer: only a code, no records. */
export interface Refusal {
  readonly rcode: Rcode;
  readonly extendedError: ExtendedError | undefined;
  /** What the answer needs is being read. Ask again when this resolves; after false, without waiting. */
  readonly until?: Promise<boolean>;
  readonly use?: UseMark | undefined;
}

export function isEmpty(records: AnswerRecords): boolean {
  return 'members' in records ? records.members.length === 0 : records.length === 0;
}
