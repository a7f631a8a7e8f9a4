// The options with which a core node or a host gets its join token.

import { defineOptions, type OptionValues } from '../../common/config/option.ts';
import { rowsIn } from '../../common/config/option-rows.ts';
import { hiddenPath } from '../../common/files/secret-path.ts';
import { decodeText, readUserBytes } from '../../common/files/user-file.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { StartError, UsageError } from '../../common/runtime/role.ts';
import { type JoinToken, parseToken } from './join-token.ts';

const { text } = rowsIn('Joining');

export const joinOptions = defineOptions({
  join: text(
    'TOKEN',
    'join a secure cluster with this token from "rollcall join-token create"; later starts do not need it',
  ),
  'join-file': text('FILE', 'file that begins with the join token; an alternative to --join'),
});

const tokenLinesMax = 100;

export type JoinValues = OptionValues<typeof joinOptions>;

/** Throws a UsageError. Opens no file. */
export function checkJoinValues({ join, joinFile }: JoinValues): void {
  if (join !== '' && joinFile !== '') throw new UsageError('--join, --join-file: give only one of them');
  if (join !== '') tokenIn(join, '--join');
}

/** A machine that has joined also starts after the file of its token was deleted. */
export function readJoinToken(values: JoinValues, { hasJoined }: { hasJoined: boolean }): JoinToken | undefined {
  checkJoinValues(values);
  const { join, joinFile } = values;
  if (joinFile === '') return join === '' ? undefined : tokenIn(join, '--join');
  let text: string;
  try {
    text = readTokenText(joinFile);
  } catch (error) {
    if (hasJoined) return undefined;
    if (joinFile === hiddenPath) throw new UsageError('--join-file: expected a file; a token goes to --join');
    throw new StartError(`--join-file ${joinFile}: cannot be read: ${messageOf(error)}`, { cause: error });
  }
  return tokenIn(text, `--join-file ${joinFile}`);
}

/** As many lines from the start of the file as its token needs; all of them if there is none. */
export function readTokenText(path: string): string {
  const lines = decodeText(readUserBytes(path)).split('\n', tokenLinesMax);
  const starts = lines.map((_, index) => lines.slice(0, index + 1).join('\n'));
  return starts.find((text) => !('problem' in parseToken(text))) ?? starts.at(-1)!;
}

export function tokenIn(text: string, source: string): JoinToken {
  const token = parseToken(text);
  if ('problem' in token) throw new UsageError(`${source}: the token ${token.problem}`);
  return token;
}

/** Throws a StartError if the token is not for the cluster that the machine belongs to. */
export function refuseOtherCluster(token: JoinToken | undefined, cluster: string, remedy: string): void {
  if (token === undefined || token.cluster === cluster) return;
  throw new StartError(
    `the token is of another cluster (${token.cluster}) than this machine has joined (${cluster}); ` +
      `nothing was changed. Correct the token, or ${remedy}`,
  );
}
