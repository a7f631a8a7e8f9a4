// The format of all keys that Rollcall keeps in a cluster, below `/rollcall/` and `/rollcall-kv/`.
// One key has its number; without it, the format is 1. New fields and new kinds of keys do not
// change the format, because readers ignore them. A release that changes the meaning of a key
// raises the number first, and older processes then neither read nor write. Pure.

import { productVersion } from '../../common/version.ts';
import type { KeyValue } from '../../common/wire/api/generated/messages.ts';
import { quoted } from './dns-label.ts';

const keyFormat = 1;

export class NewerKeyFormat extends Error {
  override readonly name = 'NewerKeyFormat';
}

/** Why this build must not use the keys, given the row of `formatKey`; undefined if it may. */
export function formatRefusal({ key, value }: Pick<KeyValue, 'key' | 'value'>): NewerKeyFormat | undefined {
  const text = value.toString().trim();
  const isNumber = /^[1-9]\d{0,8}$/.test(text);
  if (isNumber && Number(text) <= keyFormat) return undefined;
  return new NewerKeyFormat(
    `the keys in the cluster have format ${isNumber ? text : quoted(text)} (${key}), but rollcall ${productVersion} ` +
      `knows only format ${keyFormat}, and leaves them as they are: upgrade rollcall on this host`,
  );
}
