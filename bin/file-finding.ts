// What `rollcall validate` finds in a file. These are the fields of its JSON.

import { FileProblem } from '../common/files/file-problem.ts';
import { messageOf } from '../common/runtime/error-text.ts';

export interface FileFinding {
  readonly file: string;
  /** Null for the whole file. */
  readonly line: number | null;
  readonly severity: 'error' | 'warning';
  /** May be empty. */
  readonly field: string;
  readonly message: string;
}

/** For an error of reading the file. */
export function findingOf(file: string, error: unknown): FileFinding {
  const finding = { file, line: null, severity: 'error', field: '' } as const;
  if (error instanceof FileProblem) return { ...finding, line: error.line ?? null, message: error.reason };
  return { ...finding, message: `cannot be read: ${messageOf(error)}` };
}
