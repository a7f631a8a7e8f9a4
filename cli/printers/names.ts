// Text for enum values and membership changes, shared by several formats.

import * as m from '../../common/wire/api/generated/messages.ts';
import type { MessageType } from '../../common/wire/protobuf/message-type.ts';
import { hexId } from '../format/go-number.ts';
import type { MemberChange, MemberChangeResponse } from './printer.ts';

/** The name of a value, or the number of an unknown one. */
function namesIn(values: Readonly<Record<string, number>>): (value: number) => string {
  const names = Object.entries(values);
  return (value) => names.find(([, number]) => number === value)?.[0] ?? String(value);
}

/** `PUT`, `DELETE`. */
export const eventName = namesIn(m.EventEventType);
export const alarmName = namesIn(m.AlarmType);
export const permissionName = namesIn(m.PermissionType);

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
