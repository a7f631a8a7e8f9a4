// What `rollcall validate` and `rollcall apply` find in a file. These are the fields of their JSON.

import { printableLine } from '../printable-text.ts';
import { messageOf } from '../runtime/error-text.ts';
import { FileProblem } from './file-problem.ts';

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

/** `web.yaml:7: warning: port: …` */
export function findingText({ file, line, severity, field, message }: FileFinding): string {
  const parts = [line === null ? file : `${file}:${line}`, severity === 'warning' ? severity : '', field, message];
  return printableLine(parts.filter((part) => part !== '').join(': '));
}
