// Adapter: the name that Linux gives to this boot of the machine.

import { readFileSync } from 'node:fs';

/** Empty on other systems. */
export function readBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return '';
  }
}
