// The permissions of a role in the simple format: keys and ranges, first those to read, then those
// to write.

import { prefixRange } from '../../common/client/prefix-range.ts';
import { printableLine } from '../../common/printable-text.ts';
import { type AuthRoleGetResponse, type Permission, PermissionType } from '../../common/wire/api/generated/messages.ts';
import { printableBytes } from '../format/byte-text.ts';

/** etcd's role with all permissions, although none are listed. */
const rootRole = 'root';

/** Returns bytes, because keys need not be valid UTF-8. */
export function roleText(role: string, { perm }: AuthRoleGetResponse): Buffer {
  const lines: Buffer[] = [Buffer.from(`Role ${printableLine(role)}`)];
  const everything = role === rootRole && perm.length === 0;
  for (const [title, type] of [
    ['KV Read:', PermissionType.READ],
    ['KV Write:', PermissionType.WRITE],
  ] as const) {
    lines.push(Buffer.from(title));
    if (everything) lines.push(Buffer.from('\t[, <open ended>'));
    for (const permission of perm) {
      if (permission.permType === type || permission.permType === PermissionType.READWRITE)
        lines.push(line(permission));
    }
  }
  return Buffer.concat(lines.flatMap((text) => [text, Buffer.from('\n')]));
}

function line(permission: Permission): Buffer {
  const { rangeEnd } = permission;
  const key = printableBytes(permission.key);
  const tab = Buffer.from('\t');
  if (rangeEnd.length === 0) return Buffer.concat([tab, key]);
  const end = isOpenEnded(rangeEnd)
    ? Buffer.from(', <open ended>')
    : Buffer.concat([Buffer.from(', '), printableBytes(rangeEnd), Buffer.from(')')]);
  const isPrefix = key.length > 0 && prefixRange(permission.key).rangeEnd.equals(rangeEnd);
  const prefix = isPrefix ? Buffer.concat([Buffer.from(' (prefix '), key, Buffer.from(')')]) : Buffer.alloc(0);
  return Buffer.concat([Buffer.from('\t['), key, end, prefix]);
}

/** A zero byte as the end of a range means "to the last key". */
export function isOpenEnded(rangeEnd: Buffer): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}
