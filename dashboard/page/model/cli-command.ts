// Commands for a terminal that reach the same cluster as the page.

import type { CommandAccess, Hello } from '../../messages.ts';

/** Where the commands look by themselves. */
const byDefault = /^(?:http:\/\/)?(?:127\.0\.0\.1|localhost):2379$/;

const flagNames = {
  cacert: 'cacert',
  cert: 'cert',
  key: 'key',
  user: 'user',
  passwordFile: 'password-file',
} as const satisfies Record<keyof CommandAccess, string>;

/**
 * ` --endpoints … --cacert …`, or empty if the command needs no flags. A core node is reached as
 * the browser reaches it: `origin` is that of the page.
 */
export function clusterFlags({ endpoints, access = {} }: Pick<Hello, 'endpoints' | 'access'>, origin: string): string {
  const known = endpoints ?? origin;
  const flags = byDefault.test(known) ? [] : [`--endpoints ${known}`];
  for (const [field, name] of Object.entries(flagNames)) {
    const value = access[field as keyof CommandAccess];
    const isTls = name === 'user' || name === 'password-file' || /https:/.test(known);
    if (value !== undefined && isTls) flags.push(`--${name} ${value}`);
  }
  return flags.map((flag) => ` ${flag}`).join('');
}
