// Keeps the compiled code of client commands between their runs, which saves each a fifth of its time. A server would
// pay 4 MB for it.

import { statSync } from 'node:fs';
import { enableCompileCache } from 'node:module';
import { isAbsolute, join } from 'node:path';
import { attempt } from '../common/runtime/attempt.ts';

/**
 * Whoever can write the cache can run code as this user. So it is not in Node's default place below /tmp, and not in
 * the home of the user who has called sudo.
 */
export function cacheCode({ HOME = '', XDG_CACHE_HOME = '' }: NodeJS.ProcessEnv): void {
  const [base, ...below] = isAbsolute(XDG_CACHE_HOME) ? [XDG_CACHE_HOME] : [HOME, '.cache'];
  const owner = isAbsolute(base!) ? attempt(() => statSync(base!)) : undefined;
  const isPrivate = owner !== undefined && owner.uid === process.getuid?.() && (owner.mode & 0o002) === 0;
  if (isPrivate) enableCompileCache(join(base!, ...below, 'rollcall', 'code'));
}
