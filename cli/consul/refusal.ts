// How a mode ends with a list: the items come first, so that the error and its advice are the last line.

import { ExitError, exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { listLines } from './name-list.ts';

export function refusal({ out }: Session, message: string, items: readonly string[] = []): ExitError {
  for (const line of listLines(items)) out.complain(line);
  return new ExitError(exitCodes.error, message);
}
