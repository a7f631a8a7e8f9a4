// Adapter: reads the tokens of an HTTP API from its settings, and keeps those of the file up to
// date. A file that cannot be used changes nothing: the earlier tokens stay valid, and the log says
// why.

import { decodeSettings } from '../../files/user-file.ts';
import type { Logger } from '../../log.ts';
import type { Clock } from '../../runtime/clock.ts';
import { StartError, UsageError } from '../../runtime/role.ts';
import { type FileSetting, readAtStart, readLater } from '../../tls/pem-file.ts';
import { AccessTokens, readTokenLines, tokenOf } from './access-tokens.ts';

const pollMs = 2_000;

export interface TokenSettings {
  /** One token that may write, and the name of its flag. Empty for none. */
  readonly token: { readonly flag: string; readonly text: string };
  /** Its path is empty if there is no file. */
  readonly file: FileSetting;
}

export interface TokenSource {
  /** Undefined if the settings name no tokens. */
  readonly current: AccessTokens | undefined;
  /** Called when `current` has changed. */
  onChange: () => void;
  close(): void;
}

/** Throws a UsageError or StartError if the settings cannot be used. */
export function openTokenSource(
  { token, file }: TokenSettings,
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): TokenSource {
  const fixed = token.text === '' ? undefined : tokenOf('write', token.text);
  if (typeof fixed === 'string') throw new UsageError(`${token.flag}: ${fixed}`);
  const tokensIn = (bytes: Buffer): AccessTokens => {
    const listed = linesOf(bytes, file);
    return new AccessTokens(fixed === undefined ? listed : [...listed, fixed]);
  };
  if (file.path === '') {
    return {
      current: fixed === undefined ? undefined : new AccessTokens([fixed]),
      onChange: () => {},
      close: () => {},
    };
  }
  let known = readAtStart(file);
  let current = tokensIn(known);
  /**
   * New contents that were seen once. They take effect when they are seen again, because an editor
   * that writes in place first empties the file.
   */
  let pending: Buffer | undefined;
  let lastProblem = '';
  const look = async (): Promise<void> => {
    try {
      const bytes = await readLater(file);
      const isStable = bytes.equals(pending ?? known);
      pending = bytes;
      if (!isStable) return;
      if (!bytes.equals(known)) {
        current = tokensIn(bytes);
        known = bytes;
        log.info('the tokens of the HTTP API have changed', { file: file.path });
        source.onChange();
      }
      lastProblem = '';
    } catch (error) {
      const problem = (error as Error).message;
      if (problem !== lastProblem) log.error('cannot use the new tokens; the old ones stay valid', { problem });
      lastProblem = problem;
    }
  };
  const timer = clock.every(pollMs, () => void look());
  const source: TokenSource = {
    get current() {
      return current;
    },
    onChange: () => {},
    close: () => timer.cancel(),
  };
  return source;
}

function linesOf(bytes: Buffer, { flag, path }: FileSetting): ReturnType<typeof readTokenLines> {
  try {
    return readTokenLines(decodeSettings(bytes));
  } catch (error) {
    throw new StartError(`${flag} ${path}: ${(error as Error).message}`, { cause: error });
  }
}
