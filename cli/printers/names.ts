// Text for enum values and membership changes, shared by several formats.

import * as m from '../../common/wire/api/generated/messages.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { hexId } from '../format/go-number.ts';
import type { MemberChange, MemberChangeResponse } from './printer.ts';

const eventNames = Object.entries(m.EventEventType);
const alarmNames = Object.entries(m.AlarmType);
const permissionNames = Object.entries(m.PermissionType);

/** `PUT`, `DELETE`, or the number of an unknown type. */
export function eventName(type: number): string {
  return eventNames.find(([, number]) => number === type)?.[0] ?? String(type);
}

export function alarmName(alarm: number): string {
  return alarmNames.find(([, number]) => number === alarm)?.[0] ?? String(alarm);
}

export function permissionName(type: number): string {
  return permissionNames.find(([, number]) => number === type)?.[0] ?? String(type);
}

const padded = (id: bigint): string => hexId(id).padStart(16);

/** `Member 9bf1b35fc7761a23 added to cluster ef37ad9dc622a7c4`. */
export function memberSentence(change: MemberChange, id: bigint, response: MemberChangeResponse): string {
  const asLearner = change === 'added' && 'member' in response && response.member?.isLearner === true;
  const where = { added: 'to', removed: 'from', updated: 'in', promoted: 'in' }[change];
  const cluster = padded(response.header?.clusterId ?? 0n);
  return `Member ${padded(id)} ${change}${asLearner ? ' as learner' : ''} ${where} cluster ${cluster}`;
}

export const memberChangeTypes: Readonly<Record<MemberChange, MessageType<unknown>>> = {
  added: m.MemberAddResponse as MessageType<unknown>,
  removed: m.MemberRemoveResponse as MessageType<unknown>,
  updated: m.MemberUpdateResponse as MessageType<unknown>,
  promoted: m.MemberPromoteResponse as MessageType<unknown>,
};
