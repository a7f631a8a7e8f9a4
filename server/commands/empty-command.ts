// A command without content: the proposer fills in one kind.

import type { Command } from './generated/commands.ts';

export const emptyCommand: Command = {
  put: undefined,
  deleteRange: undefined,
  txn: undefined,
  compact: undefined,
  leaseGrant: undefined,
  leaseRevoke: undefined,
  leaseCheckpoint: undefined,
  alarm: undefined,
  memberAttributes: undefined,
  membership: undefined,
  auth: undefined,
  raiseRevision: undefined,
  requester: undefined,
};
