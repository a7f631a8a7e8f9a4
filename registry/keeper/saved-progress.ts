// Reads and writes how far the keeper has come. The progress key has the revision up to which it has
// decided, for readers and for its successor. If follow-ups lag at that moment, the backlog key says
// where the successor must resume those.

import * as m from '../../common/wire/api/generated/messages.ts';
import { get, put, remove } from '../../common/wire/api/txn.ts';
import { backlogKey, progressKey } from '../model/key-kinds.ts';
import { formatProgress, progressOf } from '../model/progress.ts';
import { keeperCall, type TermContext } from './keeper-calls.ts';

export interface Progress {
  readonly decided: number;
  /** The revision up to which the follow-ups are done; at most `decided`. */
  readonly followed: number;
}

/** Undefined if no keeper has saved any. */
export async function readProgress({ prefix, service, term }: TermContext): Promise<Progress | undefined> {
  const success = [progressKey(prefix), backlogKey(prefix)].map((key) => get(key));
  const { responses } = await service.txn(m.TxnRequest.create({ success }), keeperCall());
  const [progress, backlog] = responses.map(({ responseRange }) => responseRange?.kvs[0]);
  const decided = progress === undefined ? Number.NaN : progressOf(progress.value);
  // A restored store may be older than the progress that was saved in it.
  if (!(decided <= term.revision)) return undefined;
  // A keeper of version 0.2 saves its progress and leaves the backlog as it is.
  const isCurrent = backlog !== undefined && backlog.modRevision === progress?.modRevision;
  const followed = isCurrent ? progressOf(backlog.value) : decided;
  return { decided, followed: Number.isNaN(followed) ? decided : Math.min(followed, decided) };
}

/** They belong in one transaction. */
export function progressWrites({ decided, followed }: Progress, prefix: string): readonly m.RequestOp[] {
  return [
    put(progressKey(prefix), formatProgress(decided)),
    followed < decided ? put(backlogKey(prefix), formatProgress(followed)) : remove(backlogKey(prefix)),
  ];
}
