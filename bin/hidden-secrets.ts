// Removes passwords and tokens from the process list. A flag is visible to every user of the
// machine, in `ps` and /proc/PID/cmdline, until this has run; a file or a variable never is.

import { withoutJoinTokens } from '../access/trust/join-token.ts';
import { maskUrls } from '../common/runtime/mask-urls.ts';

const secretFlags = /^(--(?:(?:dest-|new-user-)?password|(?:http|agent)-token|join))(=|$)/;
const userFlags = /^(--(?:dest-)?user)(=|$)/;
const mask = '***';

/** The command line with its passwords masked, or undefined if it has none. */
export function withoutSecrets(argv: readonly string[]): readonly string[] | undefined {
  const masked = argv.map((word, at) => {
    const before = argv[at - 1] ?? '';
    if (secretFlags.test(word)) return word.replace(/=.*/s, `=${mask}`);
    if (secretFlags.test(before) && !before.includes('=')) return mask;
    // `join-token revoke TOKEN`
    if (withoutJoinTokens(word) !== word) return withoutJoinTokens(word);
    // `--user NAME:PASSWORD` and `user add NAME:PASSWORD`
    const mayBeUser = userFlags.test(word) || userFlags.test(before) || argv.slice(0, at).includes('add');
    return mayBeUser ? word.replace(/:.*/s, `:${mask}`) : word.split(',').map(maskUrls).join(',');
  });
  return masked.some((word, at) => word !== argv[at]) ? masked : undefined;
}
