// Generated from the .proto files by `npm run generate`. Do not edit.

import { DeleteRangeRequest, PutRequest, TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { MessageType } from '../../../common/wire/protobuf/message-type.ts';
import * as w from '../../../common/wire/protobuf/wire.ts';

/** Unknown numbers may arrive on the wire. */
export const AuthCommandKind = { USER_ADD: 0, USER_DELETE: 1, USER_GRANT_ROLE: 2, USER_REVOKE_ROLE: 3, ROLE_ADD: 4, ROLE_DELETE: 5, ROLE_GRANT_PERMISSION: 6, ROLE_REVOKE_PERMISSION: 7, ENABLE: 8, DISABLE: 9, USER_CHANGE_PASSWORD: 10, AUTHENTICATE: 11 } as const;
export type AuthCommandKind = number;

/** Unknown numbers may arrive on the wire. */
export const MembershipCommandKind = { ADD: 0, REMOVE: 1, UPDATE: 2, PROMOTE: 3 } as const;
export type MembershipCommandKind = number;

export interface CommandBatch {
  commands: Command[];
}

export const CommandBatch: MessageType<CommandBatch> = {
  name: 'commandpb.CommandBatch',
  fields: [
    { name: 'commands', jsonName: 'commands', key: 'commands', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Command as MessageType<unknown> },
  ],
  create(init?: Partial<CommandBatch>): CommandBatch {
    return {
      commands: init?.commands ?? [],
    };
  },
  size(m: CommandBatch): number {
    let n = 0;
    for (const v of m.commands) n += 1 + w.delimitedSize(Command.size(v));
    return n;
  },
  write(m: CommandBatch, b: Buffer, offset: number): number {
    let p = offset;
    for (const v of m.commands) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Command.size(v));
      p = Command.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): CommandBatch {
    w.enter('commandpb.CommandBatch', start);
    let p = start;
    const f1: Command[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.CommandBatch');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'commandpb.CommandBatch.commands');
          p = w.position;
          f1.push(Command.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.CommandBatch');
      }
    }
    w.leave();
    return { commands: f1 };
  },
};

export interface Command {
  put: PutRequest | undefined;
  deleteRange: DeleteRangeRequest | undefined;
  txn: TxnRequest | undefined;
  compact: CompactCommand | undefined;
  leaseGrant: LeaseGrantCommand | undefined;
  leaseRevoke: LeaseRevokeCommand | undefined;
  alarm: AlarmCommand | undefined;
  memberAttributes: MemberAttributesCommand | undefined;
  membership: MembershipCommand | undefined;
  leaseCheckpoint: LeaseCheckpointCommand | undefined;
  auth: AuthCommand | undefined;
  raiseRevision: RaiseRevisionCommand | undefined;
  requester: Requester | undefined;
}

export const Command: MessageType<Command> = {
  name: 'commandpb.Command',
  fields: [
    { name: 'put', jsonName: 'put', key: 'put', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => PutRequest as MessageType<unknown> },
    { name: 'delete_range', jsonName: 'deleteRange', key: 'deleteRange', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => DeleteRangeRequest as MessageType<unknown> },
    { name: 'txn', jsonName: 'txn', key: 'txn', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => TxnRequest as MessageType<unknown> },
    { name: 'compact', jsonName: 'compact', key: 'compact', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => CompactCommand as MessageType<unknown> },
    { name: 'lease_grant', jsonName: 'leaseGrant', key: 'leaseGrant', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => LeaseGrantCommand as MessageType<unknown> },
    { name: 'lease_revoke', jsonName: 'leaseRevoke', key: 'leaseRevoke', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => LeaseRevokeCommand as MessageType<unknown> },
    { name: 'alarm', jsonName: 'alarm', key: 'alarm', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => AlarmCommand as MessageType<unknown> },
    { name: 'member_attributes', jsonName: 'memberAttributes', key: 'memberAttributes', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => MemberAttributesCommand as MessageType<unknown> },
    { name: 'membership', jsonName: 'membership', key: 'membership', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => MembershipCommand as MessageType<unknown> },
    { name: 'lease_checkpoint', jsonName: 'leaseCheckpoint', key: 'leaseCheckpoint', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => LeaseCheckpointCommand as MessageType<unknown> },
    { name: 'auth', jsonName: 'auth', key: 'auth', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => AuthCommand as MessageType<unknown> },
    { name: 'raise_revision', jsonName: 'raiseRevision', key: 'raiseRevision', kind: 'message', repeated: false, asNumber: false, oneof: 'command', enumNames: undefined, messageType: () => RaiseRevisionCommand as MessageType<unknown> },
    { name: 'requester', jsonName: 'requester', key: 'requester', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Requester as MessageType<unknown> },
  ],
  create(init?: Partial<Command>): Command {
    return {
      put: init?.put,
      deleteRange: init?.deleteRange,
      txn: init?.txn,
      compact: init?.compact,
      leaseGrant: init?.leaseGrant,
      leaseRevoke: init?.leaseRevoke,
      alarm: init?.alarm,
      memberAttributes: init?.memberAttributes,
      membership: init?.membership,
      leaseCheckpoint: init?.leaseCheckpoint,
      auth: init?.auth,
      raiseRevision: init?.raiseRevision,
      requester: init?.requester,
    };
  },
  size(m: Command): number {
    let n = 0;
    if (m.put !== undefined) n += 1 + w.delimitedSize(PutRequest.size(m.put));
    if (m.deleteRange !== undefined) n += 1 + w.delimitedSize(DeleteRangeRequest.size(m.deleteRange));
    if (m.txn !== undefined) n += 1 + w.delimitedSize(TxnRequest.size(m.txn));
    if (m.compact !== undefined) n += 1 + w.delimitedSize(CompactCommand.size(m.compact));
    if (m.leaseGrant !== undefined) n += 1 + w.delimitedSize(LeaseGrantCommand.size(m.leaseGrant));
    if (m.leaseRevoke !== undefined) n += 1 + w.delimitedSize(LeaseRevokeCommand.size(m.leaseRevoke));
    if (m.alarm !== undefined) n += 1 + w.delimitedSize(AlarmCommand.size(m.alarm));
    if (m.memberAttributes !== undefined) n += 1 + w.delimitedSize(MemberAttributesCommand.size(m.memberAttributes));
    if (m.membership !== undefined) n += 1 + w.delimitedSize(MembershipCommand.size(m.membership));
    if (m.leaseCheckpoint !== undefined) n += 1 + w.delimitedSize(LeaseCheckpointCommand.size(m.leaseCheckpoint));
    if (m.auth !== undefined) n += 1 + w.delimitedSize(AuthCommand.size(m.auth));
    if (m.raiseRevision !== undefined) n += 1 + w.delimitedSize(RaiseRevisionCommand.size(m.raiseRevision));
    if (m.requester !== undefined) n += 1 + w.delimitedSize(Requester.size(m.requester));
    return n;
  },
  write(m: Command, b: Buffer, offset: number): number {
    let p = offset;
    if (m.put !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, PutRequest.size(m.put));
      p = PutRequest.write(m.put, b, p);
    }
    if (m.deleteRange !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, DeleteRangeRequest.size(m.deleteRange));
      p = DeleteRangeRequest.write(m.deleteRange, b, p);
    }
    if (m.txn !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, TxnRequest.size(m.txn));
      p = TxnRequest.write(m.txn, b, p);
    }
    if (m.compact !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, CompactCommand.size(m.compact));
      p = CompactCommand.write(m.compact, b, p);
    }
    if (m.leaseGrant !== undefined) {
      b[p++] = 42;
      p = w.writeVarint(b, p, LeaseGrantCommand.size(m.leaseGrant));
      p = LeaseGrantCommand.write(m.leaseGrant, b, p);
    }
    if (m.leaseRevoke !== undefined) {
      b[p++] = 50;
      p = w.writeVarint(b, p, LeaseRevokeCommand.size(m.leaseRevoke));
      p = LeaseRevokeCommand.write(m.leaseRevoke, b, p);
    }
    if (m.alarm !== undefined) {
      b[p++] = 58;
      p = w.writeVarint(b, p, AlarmCommand.size(m.alarm));
      p = AlarmCommand.write(m.alarm, b, p);
    }
    if (m.memberAttributes !== undefined) {
      b[p++] = 66;
      p = w.writeVarint(b, p, MemberAttributesCommand.size(m.memberAttributes));
      p = MemberAttributesCommand.write(m.memberAttributes, b, p);
    }
    if (m.membership !== undefined) {
      b[p++] = 74;
      p = w.writeVarint(b, p, MembershipCommand.size(m.membership));
      p = MembershipCommand.write(m.membership, b, p);
    }
    if (m.leaseCheckpoint !== undefined) {
      b[p++] = 82;
      p = w.writeVarint(b, p, LeaseCheckpointCommand.size(m.leaseCheckpoint));
      p = LeaseCheckpointCommand.write(m.leaseCheckpoint, b, p);
    }
    if (m.auth !== undefined) {
      b[p++] = 90;
      p = w.writeVarint(b, p, AuthCommand.size(m.auth));
      p = AuthCommand.write(m.auth, b, p);
    }
    if (m.raiseRevision !== undefined) {
      b[p++] = 106;
      p = w.writeVarint(b, p, RaiseRevisionCommand.size(m.raiseRevision));
      p = RaiseRevisionCommand.write(m.raiseRevision, b, p);
    }
    if (m.requester !== undefined) {
      b[p++] = 98;
      p = w.writeVarint(b, p, Requester.size(m.requester));
      p = Requester.write(m.requester, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Command {
    w.enter('commandpb.Command', start);
    let p = start;
    let f1: PutRequest | undefined = undefined;
    let f2: DeleteRangeRequest | undefined = undefined;
    let f3: TxnRequest | undefined = undefined;
    let f4: CompactCommand | undefined = undefined;
    let f5: LeaseGrantCommand | undefined = undefined;
    let f6: LeaseRevokeCommand | undefined = undefined;
    let f7: AlarmCommand | undefined = undefined;
    let f8: MemberAttributesCommand | undefined = undefined;
    let f9: MembershipCommand | undefined = undefined;
    let f10: LeaseCheckpointCommand | undefined = undefined;
    let f11: AuthCommand | undefined = undefined;
    let f13: RaiseRevisionCommand | undefined = undefined;
    let f12: Requester | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.Command');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.put');
          p = w.position;
          f1 = PutRequest.read(b, p, p + size);
          p += size;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.delete_range');
          p = w.position;
          f2 = DeleteRangeRequest.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.txn');
          p = w.position;
          f3 = TxnRequest.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 34: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.compact');
          p = w.position;
          f4 = CompactCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 42: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.lease_grant');
          p = w.position;
          f5 = LeaseGrantCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 50: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.lease_revoke');
          p = w.position;
          f6 = LeaseRevokeCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 58: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.alarm');
          p = w.position;
          f7 = AlarmCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 66: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.member_attributes');
          p = w.position;
          f8 = MemberAttributesCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 74: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.membership');
          p = w.position;
          f9 = MembershipCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f10 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 82: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.lease_checkpoint');
          p = w.position;
          f10 = LeaseCheckpointCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f11 = undefined;
          f13 = undefined;
          break;
        }
        case 90: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.auth');
          p = w.position;
          f11 = AuthCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f13 = undefined;
          break;
        }
        case 106: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.raise_revision');
          p = w.position;
          f13 = RaiseRevisionCommand.read(b, p, p + size);
          p += size;
          f1 = undefined;
          f2 = undefined;
          f3 = undefined;
          f4 = undefined;
          f5 = undefined;
          f6 = undefined;
          f7 = undefined;
          f8 = undefined;
          f9 = undefined;
          f10 = undefined;
          f11 = undefined;
          break;
        }
        case 98: {
          const size = w.readDelimited(b, p, end, 'commandpb.Command.requester');
          p = w.position;
          f12 = Requester.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.Command');
      }
    }
    w.leave();
    return { put: f1, deleteRange: f2, txn: f3, compact: f4, leaseGrant: f5, leaseRevoke: f6, alarm: f7, memberAttributes: f8, membership: f9, leaseCheckpoint: f10, auth: f11, raiseRevision: f13, requester: f12 };
  },
};

export interface Requester {
  user: string;
  revision: number;
}

export const Requester: MessageType<Requester> = {
  name: 'commandpb.Requester',
  fields: [
    { name: 'user', jsonName: 'user', key: 'user', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'revision', jsonName: 'revision', key: 'revision', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Requester>): Requester {
    return {
      user: init?.user ?? '',
      revision: init?.revision ?? 0,
    };
  },
  size(m: Requester): number {
    let n = 0;
    if (m.user !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.user));
    if (m.revision !== 0) n += 1 + w.varintSize(m.revision);
    return n;
  },
  write(m: Requester, b: Buffer, offset: number): number {
    let p = offset;
    if (m.user !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.user);
    }
    if (m.revision !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.revision);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Requester {
    w.enter('commandpb.Requester', start);
    let p = start;
    let f1: string = '';
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.Requester');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'commandpb.Requester.user');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readUint64(b, p, end, 'commandpb.Requester.revision');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.Requester');
      }
    }
    w.leave();
    return { user: f1, revision: f2 };
  },
};

export interface CompactCommand {
  revision: number;
}

export const CompactCommand: MessageType<CompactCommand> = {
  name: 'commandpb.CompactCommand',
  fields: [
    { name: 'revision', jsonName: 'revision', key: 'revision', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<CompactCommand>): CompactCommand {
    return {
      revision: init?.revision ?? 0,
    };
  },
  size(m: CompactCommand): number {
    let n = 0;
    if (m.revision !== 0) n += 1 + w.varintSize(m.revision);
    return n;
  },
  write(m: CompactCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.revision !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.revision);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): CompactCommand {
    w.enter('commandpb.CompactCommand', start);
    let p = start;
    let f1: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.CompactCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64(b, p, end, 'commandpb.CompactCommand.revision');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.CompactCommand');
      }
    }
    w.leave();
    return { revision: f1 };
  },
};

export interface RaiseRevisionCommand {
  by: number;
  atLeastTo: number;
}

export const RaiseRevisionCommand: MessageType<RaiseRevisionCommand> = {
  name: 'commandpb.RaiseRevisionCommand',
  fields: [
    { name: 'by', jsonName: 'by', key: 'by', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'at_least_to', jsonName: 'atLeastTo', key: 'atLeastTo', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<RaiseRevisionCommand>): RaiseRevisionCommand {
    return {
      by: init?.by ?? 0,
      atLeastTo: init?.atLeastTo ?? 0,
    };
  },
  size(m: RaiseRevisionCommand): number {
    let n = 0;
    if (m.by !== 0) n += 1 + w.varintSize(m.by);
    if (m.atLeastTo !== 0) n += 1 + w.varintSize(m.atLeastTo);
    return n;
  },
  write(m: RaiseRevisionCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.by !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.by);
    }
    if (m.atLeastTo !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.atLeastTo);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RaiseRevisionCommand {
    w.enter('commandpb.RaiseRevisionCommand', start);
    let p = start;
    let f1: number = 0;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.RaiseRevisionCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64(b, p, end, 'commandpb.RaiseRevisionCommand.by');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.RaiseRevisionCommand.at_least_to');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.RaiseRevisionCommand');
      }
    }
    w.leave();
    return { by: f1, atLeastTo: f2 };
  },
};

export interface LeaseGrantCommand {
  id: bigint;
  ttl: number;
}

export const LeaseGrantCommand: MessageType<LeaseGrantCommand> = {
  name: 'commandpb.LeaseGrantCommand',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'int64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'ttl', jsonName: 'ttl', key: 'ttl', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LeaseGrantCommand>): LeaseGrantCommand {
    return {
      id: init?.id ?? 0n,
      ttl: init?.ttl ?? 0,
    };
  },
  size(m: LeaseGrantCommand): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.ttl !== 0) n += 1 + w.varintSize(m.ttl);
    return n;
  },
  write(m: LeaseGrantCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.ttl !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.ttl);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LeaseGrantCommand {
    w.enter('commandpb.LeaseGrantCommand', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.LeaseGrantCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64Big(b, p, end, 'commandpb.LeaseGrantCommand.id');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.LeaseGrantCommand.ttl');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.LeaseGrantCommand');
      }
    }
    w.leave();
    return { id: f1, ttl: f2 };
  },
};

export interface LeaseRevokeCommand {
  id: bigint;
  expiryTerm: number;
}

export const LeaseRevokeCommand: MessageType<LeaseRevokeCommand> = {
  name: 'commandpb.LeaseRevokeCommand',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'int64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'expiry_term', jsonName: 'expiryTerm', key: 'expiryTerm', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LeaseRevokeCommand>): LeaseRevokeCommand {
    return {
      id: init?.id ?? 0n,
      expiryTerm: init?.expiryTerm ?? 0,
    };
  },
  size(m: LeaseRevokeCommand): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.expiryTerm !== 0) n += 1 + w.varintSize(m.expiryTerm);
    return n;
  },
  write(m: LeaseRevokeCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.expiryTerm !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.expiryTerm);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LeaseRevokeCommand {
    w.enter('commandpb.LeaseRevokeCommand', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.LeaseRevokeCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64Big(b, p, end, 'commandpb.LeaseRevokeCommand.id');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readUint64(b, p, end, 'commandpb.LeaseRevokeCommand.expiry_term');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.LeaseRevokeCommand');
      }
    }
    w.leave();
    return { id: f1, expiryTerm: f2 };
  },
};

export interface LeaseCheckpointCommand {
  term: number;
  leases: LeaseRemainder[];
}

export const LeaseCheckpointCommand: MessageType<LeaseCheckpointCommand> = {
  name: 'commandpb.LeaseCheckpointCommand',
  fields: [
    { name: 'term', jsonName: 'term', key: 'term', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'leases', jsonName: 'leases', key: 'leases', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => LeaseRemainder as MessageType<unknown> },
  ],
  create(init?: Partial<LeaseCheckpointCommand>): LeaseCheckpointCommand {
    return {
      term: init?.term ?? 0,
      leases: init?.leases ?? [],
    };
  },
  size(m: LeaseCheckpointCommand): number {
    let n = 0;
    if (m.term !== 0) n += 1 + w.varintSize(m.term);
    for (const v of m.leases) n += 1 + w.delimitedSize(LeaseRemainder.size(v));
    return n;
  },
  write(m: LeaseCheckpointCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.term !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.term);
    }
    for (const v of m.leases) {
      b[p++] = 18;
      p = w.writeVarint(b, p, LeaseRemainder.size(v));
      p = LeaseRemainder.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LeaseCheckpointCommand {
    w.enter('commandpb.LeaseCheckpointCommand', start);
    let p = start;
    let f1: number = 0;
    const f2: LeaseRemainder[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.LeaseCheckpointCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint64(b, p, end, 'commandpb.LeaseCheckpointCommand.term');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'commandpb.LeaseCheckpointCommand.leases');
          p = w.position;
          f2.push(LeaseRemainder.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.LeaseCheckpointCommand');
      }
    }
    w.leave();
    return { term: f1, leases: f2 };
  },
};

export interface LeaseRemainder {
  id: bigint;
  remaining: number;
}

export const LeaseRemainder: MessageType<LeaseRemainder> = {
  name: 'commandpb.LeaseRemainder',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'int64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'remaining', jsonName: 'remaining', key: 'remaining', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LeaseRemainder>): LeaseRemainder {
    return {
      id: init?.id ?? 0n,
      remaining: init?.remaining ?? 0,
    };
  },
  size(m: LeaseRemainder): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.remaining !== 0) n += 1 + w.varintSize(m.remaining);
    return n;
  },
  write(m: LeaseRemainder, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.remaining !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.remaining);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LeaseRemainder {
    w.enter('commandpb.LeaseRemainder', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.LeaseRemainder');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64Big(b, p, end, 'commandpb.LeaseRemainder.id');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.LeaseRemainder.remaining');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.LeaseRemainder');
      }
    }
    w.leave();
    return { id: f1, remaining: f2 };
  },
};

export interface AlarmCommand {
  action: number;
  memberId: bigint;
  alarm: number;
  byQuota: boolean;
  fullAtBytes: number;
}

export const AlarmCommand: MessageType<AlarmCommand> = {
  name: 'commandpb.AlarmCommand',
  fields: [
    { name: 'action', jsonName: 'action', key: 'action', kind: 'int32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'member_id', jsonName: 'memberId', key: 'memberId', kind: 'uint64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'alarm', jsonName: 'alarm', key: 'alarm', kind: 'int32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'by_quota', jsonName: 'byQuota', key: 'byQuota', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'full_at_bytes', jsonName: 'fullAtBytes', key: 'fullAtBytes', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<AlarmCommand>): AlarmCommand {
    return {
      action: init?.action ?? 0,
      memberId: init?.memberId ?? 0n,
      alarm: init?.alarm ?? 0,
      byQuota: init?.byQuota ?? false,
      fullAtBytes: init?.fullAtBytes ?? 0,
    };
  },
  size(m: AlarmCommand): number {
    let n = 0;
    if (m.action !== 0) n += 1 + w.varintSize(m.action);
    if (m.memberId !== 0n) n += 1 + w.varintSize64(m.memberId);
    if (m.alarm !== 0) n += 1 + w.varintSize(m.alarm);
    if (m.byQuota) n += 1 + 1;
    if (m.fullAtBytes !== 0) n += 1 + w.varintSize(m.fullAtBytes);
    return n;
  },
  write(m: AlarmCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.action !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.action);
    }
    if (m.memberId !== 0n) {
      b[p++] = 16;
      p = w.writeVarint64(b, p, m.memberId);
    }
    if (m.alarm !== 0) {
      b[p++] = 24;
      p = w.writeVarint(b, p, m.alarm);
    }
    if (m.byQuota) {
      b[p++] = 32;
      b[p++] = 1;
    }
    if (m.fullAtBytes !== 0) {
      b[p++] = 40;
      p = w.writeVarint(b, p, m.fullAtBytes);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): AlarmCommand {
    w.enter('commandpb.AlarmCommand', start);
    let p = start;
    let f1: number = 0;
    let f2: bigint = 0n;
    let f3: number = 0;
    let f4: boolean = false;
    let f5: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.AlarmCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt32(b, p, end, 'commandpb.AlarmCommand.action');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readUint64Big(b, p, end, 'commandpb.AlarmCommand.member_id');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readInt32(b, p, end, 'commandpb.AlarmCommand.alarm');
          p = w.position;
          break;
        }
        case 32: {
          f4 = w.readBool(b, p, end, 'commandpb.AlarmCommand.by_quota');
          p = w.position;
          break;
        }
        case 40: {
          f5 = w.readUint64(b, p, end, 'commandpb.AlarmCommand.full_at_bytes');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.AlarmCommand');
      }
    }
    w.leave();
    return { action: f1, memberId: f2, alarm: f3, byQuota: f4, fullAtBytes: f5 };
  },
};

export interface MemberAttributesCommand {
  memberId: bigint;
  name: string;
  clientUrls: string[];
  heldIndex: number;
}

export const MemberAttributesCommand: MessageType<MemberAttributesCommand> = {
  name: 'commandpb.MemberAttributesCommand',
  fields: [
    { name: 'member_id', jsonName: 'memberId', key: 'memberId', kind: 'uint64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'client_urls', jsonName: 'clientUrls', key: 'clientUrls', kind: 'string', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'held_index', jsonName: 'heldIndex', key: 'heldIndex', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<MemberAttributesCommand>): MemberAttributesCommand {
    return {
      memberId: init?.memberId ?? 0n,
      name: init?.name ?? '',
      clientUrls: init?.clientUrls ?? [],
      heldIndex: init?.heldIndex ?? 0,
    };
  },
  size(m: MemberAttributesCommand): number {
    let n = 0;
    if (m.memberId !== 0n) n += 1 + w.varintSize64(m.memberId);
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    for (const v of m.clientUrls) n += 1 + w.delimitedSize(Buffer.byteLength(v));
    if (m.heldIndex !== 0) n += 1 + w.varintSize(m.heldIndex);
    return n;
  },
  write(m: MemberAttributesCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.memberId !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.memberId);
    }
    if (m.name !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.name);
    }
    for (const v of m.clientUrls) {
      b[p++] = 26;
      p = w.writeString(b, p, v);
    }
    if (m.heldIndex !== 0) {
      b[p++] = 32;
      p = w.writeVarint(b, p, m.heldIndex);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): MemberAttributesCommand {
    w.enter('commandpb.MemberAttributesCommand', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: string = '';
    const f3: string[] = [];
    let f4: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.MemberAttributesCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint64Big(b, p, end, 'commandpb.MemberAttributesCommand.member_id');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readString(b, p, end, 'commandpb.MemberAttributesCommand.name');
          p = w.position;
          break;
        }
        case 26: {
          f3.push(w.readString(b, p, end, 'commandpb.MemberAttributesCommand.client_urls'));
          p = w.position;
          break;
        }
        case 32: {
          f4 = w.readUint64(b, p, end, 'commandpb.MemberAttributesCommand.held_index');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.MemberAttributesCommand');
      }
    }
    w.leave();
    return { memberId: f1, name: f2, clientUrls: f3, heldIndex: f4 };
  },
};

export interface AuthCommand {
  kind: AuthCommandKind;
  request: Buffer;
}

export const AuthCommand: MessageType<AuthCommand> = {
  name: 'commandpb.AuthCommand',
  fields: [
    { name: 'kind', jsonName: 'kind', key: 'kind', kind: 'enum', repeated: false, asNumber: false, oneof: undefined, enumNames: { 0: 'USER_ADD', 1: 'USER_DELETE', 2: 'USER_GRANT_ROLE', 3: 'USER_REVOKE_ROLE', 4: 'ROLE_ADD', 5: 'ROLE_DELETE', 6: 'ROLE_GRANT_PERMISSION', 7: 'ROLE_REVOKE_PERMISSION', 8: 'ENABLE', 9: 'DISABLE', 10: 'USER_CHANGE_PASSWORD', 11: 'AUTHENTICATE' }, messageType: undefined },
    { name: 'request', jsonName: 'request', key: 'request', kind: 'bytes', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<AuthCommand>): AuthCommand {
    return {
      kind: init?.kind ?? 0,
      request: init?.request ?? w.emptyBytes,
    };
  },
  size(m: AuthCommand): number {
    let n = 0;
    if (m.kind !== 0) n += 1 + w.varintSize(m.kind);
    if (m.request.length > 0) n += 1 + w.delimitedSize(m.request.length);
    return n;
  },
  write(m: AuthCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.kind !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.kind);
    }
    if (m.request.length > 0) {
      b[p++] = 18;
      p = w.writeBytes(b, p, m.request);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): AuthCommand {
    w.enter('commandpb.AuthCommand', start);
    let p = start;
    let f1: AuthCommandKind = 0;
    let f2: Buffer = w.emptyBytes;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.AuthCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt32(b, p, end, 'commandpb.AuthCommand.kind');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readBytes(b, p, end, 'commandpb.AuthCommand.request');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.AuthCommand');
      }
    }
    w.leave();
    return { kind: f1, request: f2 };
  },
};

export interface AuthenticateCommand {
  user: string;
  tokenDigest: Buffer;
  revision: number;
}

export const AuthenticateCommand: MessageType<AuthenticateCommand> = {
  name: 'commandpb.AuthenticateCommand',
  fields: [
    { name: 'user', jsonName: 'user', key: 'user', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'token_digest', jsonName: 'tokenDigest', key: 'tokenDigest', kind: 'bytes', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'revision', jsonName: 'revision', key: 'revision', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<AuthenticateCommand>): AuthenticateCommand {
    return {
      user: init?.user ?? '',
      tokenDigest: init?.tokenDigest ?? w.emptyBytes,
      revision: init?.revision ?? 0,
    };
  },
  size(m: AuthenticateCommand): number {
    let n = 0;
    if (m.user !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.user));
    if (m.tokenDigest.length > 0) n += 1 + w.delimitedSize(m.tokenDigest.length);
    if (m.revision !== 0) n += 1 + w.varintSize(m.revision);
    return n;
  },
  write(m: AuthenticateCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.user !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.user);
    }
    if (m.tokenDigest.length > 0) {
      b[p++] = 18;
      p = w.writeBytes(b, p, m.tokenDigest);
    }
    if (m.revision !== 0) {
      b[p++] = 24;
      p = w.writeVarint(b, p, m.revision);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): AuthenticateCommand {
    w.enter('commandpb.AuthenticateCommand', start);
    let p = start;
    let f1: string = '';
    let f2: Buffer = w.emptyBytes;
    let f3: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.AuthenticateCommand');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'commandpb.AuthenticateCommand.user');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readBytes(b, p, end, 'commandpb.AuthenticateCommand.token_digest');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readUint64(b, p, end, 'commandpb.AuthenticateCommand.revision');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.AuthenticateCommand');
      }
    }
    w.leave();
    return { user: f1, tokenDigest: f2, revision: f3 };
  },
};

export interface MembershipCommand {
  kind: MembershipCommandKind;
  member: MemberRow | undefined;
}

export const MembershipCommand: MessageType<MembershipCommand> = {
  name: 'commandpb.MembershipCommand',
  fields: [
    { name: 'kind', jsonName: 'kind', key: 'kind', kind: 'enum', repeated: false, asNumber: false, oneof: undefined, enumNames: { 0: 'ADD', 1: 'REMOVE', 2: 'UPDATE', 3: 'PROMOTE' }, messageType: undefined },
    { name: 'member', jsonName: 'member', key: 'member', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => MemberRow as MessageType<unknown> },
  ],
  create(init?: Partial<MembershipCommand>): MembershipCommand {
    return {
      kind: init?.kind ?? 0,
      member: init?.member,
    };
  },
  size(m: MembershipCommand): number {
    let n = 0;
    if (m.kind !== 0) n += 1 + w.varintSize(m.kind);
    if (m.member !== undefined) n += 1 + w.delimitedSize(MemberRow.size(m.member));
    return n;
  },
  write(m: MembershipCommand, b: Buffer, offset: number): number {
    let p = offset;
    if (m.kind !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.kind);
    }
    if (m.member !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, MemberRow.size(m.member));
      p = MemberRow.write(m.member, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): MembershipCommand {
    w.enter('commandpb.MembershipCommand', start);
    let p = start;
    let f1: MembershipCommandKind = 0;
    let f2: MemberRow | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.MembershipCommand');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt32(b, p, end, 'commandpb.MembershipCommand.kind');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'commandpb.MembershipCommand.member');
          p = w.position;
          f2 = MemberRow.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.MembershipCommand');
      }
    }
    w.leave();
    return { kind: f1, member: f2 };
  },
};

export interface ForwardedResult {
  index: number;
  response: Buffer;
  error: string;
}

export const ForwardedResult: MessageType<ForwardedResult> = {
  name: 'commandpb.ForwardedResult',
  fields: [
    { name: 'index', jsonName: 'index', key: 'index', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'response', jsonName: 'response', key: 'response', kind: 'bytes', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'error', jsonName: 'error', key: 'error', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<ForwardedResult>): ForwardedResult {
    return {
      index: init?.index ?? 0,
      response: init?.response ?? w.emptyBytes,
      error: init?.error ?? '',
    };
  },
  size(m: ForwardedResult): number {
    let n = 0;
    if (m.index !== 0) n += 1 + w.varintSize(m.index);
    if (m.response.length > 0) n += 1 + w.delimitedSize(m.response.length);
    if (m.error !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.error));
    return n;
  },
  write(m: ForwardedResult, b: Buffer, offset: number): number {
    let p = offset;
    if (m.index !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.index);
    }
    if (m.response.length > 0) {
      b[p++] = 18;
      p = w.writeBytes(b, p, m.response);
    }
    if (m.error !== '') {
      b[p++] = 26;
      p = w.writeString(b, p, m.error);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ForwardedResult {
    w.enter('commandpb.ForwardedResult', start);
    let p = start;
    let f1: number = 0;
    let f2: Buffer = w.emptyBytes;
    let f3: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.ForwardedResult');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint64(b, p, end, 'commandpb.ForwardedResult.index');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readBytes(b, p, end, 'commandpb.ForwardedResult.response');
          p = w.position;
          break;
        }
        case 26: {
          f3 = w.readString(b, p, end, 'commandpb.ForwardedResult.error');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.ForwardedResult');
      }
    }
    w.leave();
    return { index: f1, response: f2, error: f3 };
  },
};

export interface ForwardedResults {
  first: number;
  results: ForwardedResult[];
}

export const ForwardedResults: MessageType<ForwardedResults> = {
  name: 'commandpb.ForwardedResults',
  fields: [
    { name: 'first', jsonName: 'first', key: 'first', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'results', jsonName: 'results', key: 'results', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => ForwardedResult as MessageType<unknown> },
  ],
  create(init?: Partial<ForwardedResults>): ForwardedResults {
    return {
      first: init?.first ?? 0,
      results: init?.results ?? [],
    };
  },
  size(m: ForwardedResults): number {
    let n = 0;
    if (m.first !== 0) n += 1 + w.varintSize(m.first);
    for (const v of m.results) n += 1 + w.delimitedSize(ForwardedResult.size(v));
    return n;
  },
  write(m: ForwardedResults, b: Buffer, offset: number): number {
    let p = offset;
    if (m.first !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.first);
    }
    for (const v of m.results) {
      b[p++] = 18;
      p = w.writeVarint(b, p, ForwardedResult.size(v));
      p = ForwardedResult.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ForwardedResults {
    w.enter('commandpb.ForwardedResults', start);
    let p = start;
    let f1: number = 0;
    const f2: ForwardedResult[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.ForwardedResults');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint32(b, p, end, 'commandpb.ForwardedResults.first');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'commandpb.ForwardedResults.results');
          p = w.position;
          f2.push(ForwardedResult.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.ForwardedResults');
      }
    }
    w.leave();
    return { first: f1, results: f2 };
  },
};

export interface Question {
  id: bigint;
  body: Buffer;
  answer: boolean;
}

export const Question: MessageType<Question> = {
  name: 'commandpb.Question',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'uint64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'body', jsonName: 'body', key: 'body', kind: 'bytes', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'answer', jsonName: 'answer', key: 'answer', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Question>): Question {
    return {
      id: init?.id ?? 0n,
      body: init?.body ?? w.emptyBytes,
      answer: init?.answer ?? false,
    };
  },
  size(m: Question): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.body.length > 0) n += 1 + w.delimitedSize(m.body.length);
    if (m.answer) n += 1 + 1;
    return n;
  },
  write(m: Question, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.body.length > 0) {
      b[p++] = 18;
      p = w.writeBytes(b, p, m.body);
    }
    if (m.answer) {
      b[p++] = 24;
      b[p++] = 1;
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Question {
    w.enter('commandpb.Question', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: Buffer = w.emptyBytes;
    let f3: boolean = false;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.Question');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint64Big(b, p, end, 'commandpb.Question.id');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readBytes(b, p, end, 'commandpb.Question.body');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readBool(b, p, end, 'commandpb.Question.answer');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.Question');
      }
    }
    w.leave();
    return { id: f1, body: f2, answer: f3 };
  },
};

export interface RemainingTtlQuestion {
  lease: bigint;
}

export const RemainingTtlQuestion: MessageType<RemainingTtlQuestion> = {
  name: 'commandpb.RemainingTtlQuestion',
  fields: [
    { name: 'lease', jsonName: 'lease', key: 'lease', kind: 'int64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<RemainingTtlQuestion>): RemainingTtlQuestion {
    return {
      lease: init?.lease ?? 0n,
    };
  },
  size(m: RemainingTtlQuestion): number {
    let n = 0;
    if (m.lease !== 0n) n += 1 + w.varintSize64(m.lease);
    return n;
  },
  write(m: RemainingTtlQuestion, b: Buffer, offset: number): number {
    let p = offset;
    if (m.lease !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.lease);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RemainingTtlQuestion {
    w.enter('commandpb.RemainingTtlQuestion', start);
    let p = start;
    let f1: bigint = 0n;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.RemainingTtlQuestion');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64Big(b, p, end, 'commandpb.RemainingTtlQuestion.lease');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.RemainingTtlQuestion');
      }
    }
    w.leave();
    return { lease: f1 };
  },
};

export interface RemainingTtlAnswer {
  found: boolean;
  remaining: number;
}

export const RemainingTtlAnswer: MessageType<RemainingTtlAnswer> = {
  name: 'commandpb.RemainingTtlAnswer',
  fields: [
    { name: 'found', jsonName: 'found', key: 'found', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'remaining', jsonName: 'remaining', key: 'remaining', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<RemainingTtlAnswer>): RemainingTtlAnswer {
    return {
      found: init?.found ?? false,
      remaining: init?.remaining ?? 0,
    };
  },
  size(m: RemainingTtlAnswer): number {
    let n = 0;
    if (m.found) n += 1 + 1;
    if (m.remaining !== 0) n += 1 + w.varintSize(m.remaining);
    return n;
  },
  write(m: RemainingTtlAnswer, b: Buffer, offset: number): number {
    let p = offset;
    if (m.found) {
      b[p++] = 8;
      b[p++] = 1;
    }
    if (m.remaining !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.remaining);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RemainingTtlAnswer {
    w.enter('commandpb.RemainingTtlAnswer', start);
    let p = start;
    let f1: boolean = false;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.RemainingTtlAnswer');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readBool(b, p, end, 'commandpb.RemainingTtlAnswer.found');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.RemainingTtlAnswer.remaining');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.RemainingTtlAnswer');
      }
    }
    w.leave();
    return { found: f1, remaining: f2 };
  },
};

export interface RenewalsQuestion {
  leases: bigint[];
}

export const RenewalsQuestion: MessageType<RenewalsQuestion> = {
  name: 'commandpb.RenewalsQuestion',
  fields: [
    { name: 'leases', jsonName: 'leases', key: 'leases', kind: 'int64', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<RenewalsQuestion>): RenewalsQuestion {
    return {
      leases: init?.leases ?? [],
    };
  },
  size(m: RenewalsQuestion): number {
    let n = 0;
    for (const v of m.leases) n += 1 + w.varintSize64(v);
    return n;
  },
  write(m: RenewalsQuestion, b: Buffer, offset: number): number {
    let p = offset;
    for (const v of m.leases) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, v);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RenewalsQuestion {
    w.enter('commandpb.RenewalsQuestion', start);
    let p = start;
    const f1: bigint[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.RenewalsQuestion');
      p = w.position;
      switch (tag) {
        case 8: {
          f1.push(w.readInt64Big(b, p, end, 'commandpb.RenewalsQuestion.leases'));
          p = w.position;
          break;
        }
        case 10: {
          const size = w.readDelimited(b, p, end, 'commandpb.RenewalsQuestion.leases');
          p = w.position;
          for (const stop = p + size; p < stop; p = w.position) {
            f1.push(w.readInt64Big(b, p, stop, 'commandpb.RenewalsQuestion.leases'));
          }
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.RenewalsQuestion');
      }
    }
    w.leave();
    return { leases: f1 };
  },
};

export interface RenewalsAnswer {
  renewals: Renewal[];
}

export const RenewalsAnswer: MessageType<RenewalsAnswer> = {
  name: 'commandpb.RenewalsAnswer',
  fields: [
    { name: 'renewals', jsonName: 'renewals', key: 'renewals', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Renewal as MessageType<unknown> },
  ],
  create(init?: Partial<RenewalsAnswer>): RenewalsAnswer {
    return {
      renewals: init?.renewals ?? [],
    };
  },
  size(m: RenewalsAnswer): number {
    let n = 0;
    for (const v of m.renewals) n += 1 + w.delimitedSize(Renewal.size(v));
    return n;
  },
  write(m: RenewalsAnswer, b: Buffer, offset: number): number {
    let p = offset;
    for (const v of m.renewals) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Renewal.size(v));
      p = Renewal.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RenewalsAnswer {
    w.enter('commandpb.RenewalsAnswer', start);
    let p = start;
    const f1: Renewal[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.RenewalsAnswer');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'commandpb.RenewalsAnswer.renewals');
          p = w.position;
          f1.push(Renewal.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.RenewalsAnswer');
      }
    }
    w.leave();
    return { renewals: f1 };
  },
};

export interface Renewal {
  ttlSeconds: number;
  error: string;
}

export const Renewal: MessageType<Renewal> = {
  name: 'commandpb.Renewal',
  fields: [
    { name: 'ttl_seconds', jsonName: 'ttlSeconds', key: 'ttlSeconds', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'error', jsonName: 'error', key: 'error', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Renewal>): Renewal {
    return {
      ttlSeconds: init?.ttlSeconds ?? 0,
      error: init?.error ?? '',
    };
  },
  size(m: Renewal): number {
    let n = 0;
    if (m.ttlSeconds !== 0) n += 1 + w.varintSize(m.ttlSeconds);
    if (m.error !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.error));
    return n;
  },
  write(m: Renewal, b: Buffer, offset: number): number {
    let p = offset;
    if (m.ttlSeconds !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.ttlSeconds);
    }
    if (m.error !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.error);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Renewal {
    w.enter('commandpb.Renewal', start);
    let p = start;
    let f1: number = 0;
    let f2: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.Renewal');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64(b, p, end, 'commandpb.Renewal.ttl_seconds');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readString(b, p, end, 'commandpb.Renewal.error');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.Renewal');
      }
    }
    w.leave();
    return { ttlSeconds: f1, error: f2 };
  },
};

export interface HashQuestion {
  revision: number;
  compactRevision: number;
}

export const HashQuestion: MessageType<HashQuestion> = {
  name: 'commandpb.HashQuestion',
  fields: [
    { name: 'revision', jsonName: 'revision', key: 'revision', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'compact_revision', jsonName: 'compactRevision', key: 'compactRevision', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<HashQuestion>): HashQuestion {
    return {
      revision: init?.revision ?? 0,
      compactRevision: init?.compactRevision ?? 0,
    };
  },
  size(m: HashQuestion): number {
    let n = 0;
    if (m.revision !== 0) n += 1 + w.varintSize(m.revision);
    if (m.compactRevision !== 0) n += 1 + w.varintSize(m.compactRevision);
    return n;
  },
  write(m: HashQuestion, b: Buffer, offset: number): number {
    let p = offset;
    if (m.revision !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.revision);
    }
    if (m.compactRevision !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.compactRevision);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HashQuestion {
    w.enter('commandpb.HashQuestion', start);
    let p = start;
    let f1: number = 0;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.HashQuestion');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64(b, p, end, 'commandpb.HashQuestion.revision');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.HashQuestion.compact_revision');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.HashQuestion');
      }
    }
    w.leave();
    return { revision: f1, compactRevision: f2 };
  },
};

export interface HashAnswer {
  comparable: boolean;
  hash: number;
}

export const HashAnswer: MessageType<HashAnswer> = {
  name: 'commandpb.HashAnswer',
  fields: [
    { name: 'comparable', jsonName: 'comparable', key: 'comparable', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'hash', jsonName: 'hash', key: 'hash', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<HashAnswer>): HashAnswer {
    return {
      comparable: init?.comparable ?? false,
      hash: init?.hash ?? 0,
    };
  },
  size(m: HashAnswer): number {
    let n = 0;
    if (m.comparable) n += 1 + 1;
    if (m.hash !== 0) n += 1 + w.varintSize(m.hash);
    return n;
  },
  write(m: HashAnswer, b: Buffer, offset: number): number {
    let p = offset;
    if (m.comparable) {
      b[p++] = 8;
      b[p++] = 1;
    }
    if (m.hash !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.hash);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HashAnswer {
    w.enter('commandpb.HashAnswer', start);
    let p = start;
    let f1: boolean = false;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.HashAnswer');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readBool(b, p, end, 'commandpb.HashAnswer.comparable');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readUint32(b, p, end, 'commandpb.HashAnswer.hash');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.HashAnswer');
      }
    }
    w.leave();
    return { comparable: f1, hash: f2 };
  },
};

export interface LeaseRow {
  id: bigint;
  ttl: number;
  remaining: number;
}

export const LeaseRow: MessageType<LeaseRow> = {
  name: 'commandpb.LeaseRow',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'int64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'ttl', jsonName: 'ttl', key: 'ttl', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'remaining', jsonName: 'remaining', key: 'remaining', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LeaseRow>): LeaseRow {
    return {
      id: init?.id ?? 0n,
      ttl: init?.ttl ?? 0,
      remaining: init?.remaining ?? 0,
    };
  },
  size(m: LeaseRow): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.ttl !== 0) n += 1 + w.varintSize(m.ttl);
    if (m.remaining !== 0) n += 1 + w.varintSize(m.remaining);
    return n;
  },
  write(m: LeaseRow, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.ttl !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.ttl);
    }
    if (m.remaining !== 0) {
      b[p++] = 24;
      p = w.writeVarint(b, p, m.remaining);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LeaseRow {
    w.enter('commandpb.LeaseRow', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: number = 0;
    let f3: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.LeaseRow');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64Big(b, p, end, 'commandpb.LeaseRow.id');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt64(b, p, end, 'commandpb.LeaseRow.ttl');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readInt64(b, p, end, 'commandpb.LeaseRow.remaining');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.LeaseRow');
      }
    }
    w.leave();
    return { id: f1, ttl: f2, remaining: f3 };
  },
};

export interface MemberRow {
  id: bigint;
  name: string;
  peerUrls: string[];
  clientUrls: string[];
  isLearner: boolean;
  heldIndex: number;
}

export const MemberRow: MessageType<MemberRow> = {
  name: 'commandpb.MemberRow',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'uint64', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'peer_urls', jsonName: 'peerUrls', key: 'peerUrls', kind: 'string', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'client_urls', jsonName: 'clientUrls', key: 'clientUrls', kind: 'string', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'is_learner', jsonName: 'isLearner', key: 'isLearner', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'held_index', jsonName: 'heldIndex', key: 'heldIndex', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<MemberRow>): MemberRow {
    return {
      id: init?.id ?? 0n,
      name: init?.name ?? '',
      peerUrls: init?.peerUrls ?? [],
      clientUrls: init?.clientUrls ?? [],
      isLearner: init?.isLearner ?? false,
      heldIndex: init?.heldIndex ?? 0,
    };
  },
  size(m: MemberRow): number {
    let n = 0;
    if (m.id !== 0n) n += 1 + w.varintSize64(m.id);
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    for (const v of m.peerUrls) n += 1 + w.delimitedSize(Buffer.byteLength(v));
    for (const v of m.clientUrls) n += 1 + w.delimitedSize(Buffer.byteLength(v));
    if (m.isLearner) n += 1 + 1;
    if (m.heldIndex !== 0) n += 1 + w.varintSize(m.heldIndex);
    return n;
  },
  write(m: MemberRow, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== 0n) {
      b[p++] = 8;
      p = w.writeVarint64(b, p, m.id);
    }
    if (m.name !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.name);
    }
    for (const v of m.peerUrls) {
      b[p++] = 26;
      p = w.writeString(b, p, v);
    }
    for (const v of m.clientUrls) {
      b[p++] = 34;
      p = w.writeString(b, p, v);
    }
    if (m.isLearner) {
      b[p++] = 40;
      b[p++] = 1;
    }
    if (m.heldIndex !== 0) {
      b[p++] = 48;
      p = w.writeVarint(b, p, m.heldIndex);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): MemberRow {
    w.enter('commandpb.MemberRow', start);
    let p = start;
    let f1: bigint = 0n;
    let f2: string = '';
    const f3: string[] = [];
    const f4: string[] = [];
    let f5: boolean = false;
    let f6: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'commandpb.MemberRow');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint64Big(b, p, end, 'commandpb.MemberRow.id');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readString(b, p, end, 'commandpb.MemberRow.name');
          p = w.position;
          break;
        }
        case 26: {
          f3.push(w.readString(b, p, end, 'commandpb.MemberRow.peer_urls'));
          p = w.position;
          break;
        }
        case 34: {
          f4.push(w.readString(b, p, end, 'commandpb.MemberRow.client_urls'));
          p = w.position;
          break;
        }
        case 40: {
          f5 = w.readBool(b, p, end, 'commandpb.MemberRow.is_learner');
          p = w.position;
          break;
        }
        case 48: {
          f6 = w.readUint64(b, p, end, 'commandpb.MemberRow.held_index');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'commandpb.MemberRow');
      }
    }
    w.leave();
    return { id: f1, name: f2, peerUrls: f3, clientUrls: f4, isLearner: f5, heldIndex: f6 };
  },
};

