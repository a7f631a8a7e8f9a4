// A note says who changed the registry, and why, where the change itself cannot: a deletion has no
// value. It is written in the same transaction, so it has the revision of the change, by which the
// keeper finds it. Each writer has one key, which the next note replaces: notes take no space.
//
//     /rollcall/registry/notes/host-a   {"by":"agent on host-a","why":"removed from web.yaml"}

import { isApiError } from '../../../common/wire/api/errors.ts';
import type { RequestOp } from '../../../common/wire/api/generated/messages.ts';
import { put } from '../../../common/wire/api/txn.ts';
import { notesPrefix } from '../key-kinds.ts';

export interface ChangeNote {
  /** `agent on host-a`, `alice on host-b`. */
  readonly by: string;
  readonly why: string;
  /** A host that has lost its name. The journal gets an entry even if no key of it was left. */
  readonly node?: string | undefined;
}

/** The writer and actor of notes about hosts that have lost their names. No host can have this name. */
export const clusterActor = 'the cluster';

const textCharsMax = 300;

/** `writer` is the name of a host, so that an agent may write only its own. */
export function noteKey(writer: string, prefix?: string): string {
  return `${notesPrefix(prefix)}${writer.replaceAll('/', '-')}`;
}

/** The operation to add to the transaction of the change. */
export function noteOperation(writer: string, { by, why, node }: ChangeNote, prefix?: string): RequestOp {
  const value = JSON.stringify({ by: by.slice(0, textCharsMax), why: why.slice(0, textCharsMax), node });
  return put(noteKey(writer, prefix), value);
}

/**
 * Calls `change` with the note, and again with none if the note may be why it is refused. A user may
 * lack the right to write notes, and a full store takes deletions but no put.
 */
export async function withOptionalNote<Result>(
  note: RequestOp | undefined,
  change: (notes: readonly RequestOp[]) => Result | Promise<Result>,
): Promise<Result> {
  try {
    if (note !== undefined) return await change([note]);
  } catch (error) {
    if (!isApiError(error, 'permissionDenied') && !isApiError(error, 'noSpace')) throw error;
  }
  return change([]);
}

/** Undefined if the value is not a note. */
export function parseNote(value: Buffer): ChangeNote | undefined {
  try {
    const { by, why, node } = JSON.parse(value.toString()) as Partial<Record<string, unknown>>;
    return {
      by: typeof by === 'string' ? by : '',
      why: typeof why === 'string' ? why : '',
      ...(typeof node === 'string' && { node }),
    };
  } catch {
    return undefined;
  }
}
