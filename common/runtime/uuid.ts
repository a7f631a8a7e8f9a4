// The ids that Consul gives to sessions, ACLs and prepared queries.

import type { Random } from './random.ts';

/** RFC 9562, version 4. */
export function newUuid(random: Random): string {
  const hex = [random.bits64(), random.bits64()].map((bits) => bits.toString(16).padStart(16, '0')).join('');
  const variant = '89ab'[Number.parseInt(hex.slice(16, 17), 16) % 4];
  const parts = [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `${variant}${hex.slice(17, 20)}`];
  return [...parts, hex.slice(20, 32)].join('-');
}

export function isUuid(text: string): boolean {
  return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text);
}
