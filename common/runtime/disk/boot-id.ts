// Adapter: the name that Linux gives to this boot of the machine.

import { readFileSync } from 'node:fs';
import { attempt } from '../attempt.ts';

/** Empty on other systems. */
export function readBootId(): string {
  return attempt(() => readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim()) ?? '';
}
