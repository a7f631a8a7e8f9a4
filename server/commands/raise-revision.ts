// The log entry with which a cluster continues from an older state: after a restore, or after
// --force-new-cluster. Clients may have seen later revisions, with other changes than these will
// get. So the entry skips them, and every watcher has to read again.

import { encode } from '../../common/wire/protobuf/codec.ts';
import type { LogEntry, LogPosition } from '../storage/wal/log-entry.ts';
import { emptyCommand } from './empty-command.ts';
import { CommandBatch, type RaiseRevisionCommand } from './generated/commands.ts';

/** More than a cluster writes between its backup and its loss. */
const skippedMin = 1_000_000_000;
/** More than a cluster writes on average. So a second restore of one backup skips the revisions of the first. */
const revisionsPerMs = 10;

export function raiseRevisionEntry(position: LogPosition, wallMs: number): LogEntry {
  const raiseRevision = { by: skippedMin, atLeastTo: Math.floor(wallMs) * revisionsPerMs };
  const data = encode(CommandBatch, { commands: [{ ...emptyCommand, raiseRevision }] });
  return { ...position, kind: 'normal', data };
}

export function raisedRevision(current: number, { atLeastTo, by }: RaiseRevisionCommand): number {
  return Math.max(current + by, atLeastTo);
}
