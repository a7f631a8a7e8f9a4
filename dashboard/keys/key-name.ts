// The name of a key as text, for the server and the page. Keys may have any bytes.

import { attempt } from '../../common/runtime/attempt.ts';

/** Undefined if the bytes are not UTF-8. A byte order mark stays. */
export function utf8Text(bytes: Uint8Array): string | undefined {
  return attempt(() => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes));
}

/** In a name that is not UTF-8, all but ASCII is escaped: `caf\xe9`. */
export function nameText(name: Uint8Array): string {
  const shown = (byte: number): string => (byte < 0x80 ? String.fromCharCode(byte) : `\\x${byte.toString(16)}`);
  return utf8Text(name) ?? Array.from(name, shown).join('');
}
