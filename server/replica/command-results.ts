// Encodes the answers to forwarded commands: which message type answers which command.

import {
  AlarmResponse,
  AuthUserAddResponse,
  CompactionResponse,
  DeleteRangeResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  MemberListResponse,
  PutResponse,
  TxnResponse,
} from '../../common/wire/api/generated/messages.ts';
import { type Codec, decode, encode } from '../../common/wire/protobuf/codec.ts';
import type { Command } from '../commands/generated/commands.ts';

export function resultBytes(command: Command, response: object): number {
  return codecOf(command).size(response);
}

export function encodeResult(command: Command, response: object): Buffer {
  return encode(codecOf(command), response);
}

/** Throws WireError on malformed bytes. */
export function decodeResult(command: Command, bytes: Buffer): object {
  return decode(codecOf(command), bytes) as object;
}

function codecOf(command: Command): Codec<unknown> {
  if (command.put !== undefined) return PutResponse;
  if (command.deleteRange !== undefined) return DeleteRangeResponse;
  if (command.txn !== undefined) return TxnResponse;
  if (command.compact !== undefined) return CompactionResponse;
  if (command.leaseGrant !== undefined) return LeaseGrantResponse;
  if (command.leaseRevoke !== undefined) return LeaseRevokeResponse;
  if (command.leaseCheckpoint !== undefined) return LeaseGrantResponse;
  if (command.alarm !== undefined) return AlarmResponse;
  // All changes of users and roles have the same answer.
  if (command.auth !== undefined) return AuthUserAddResponse;
  // Membership changes and member attributes are answered with the member list.
  return MemberListResponse;
}
