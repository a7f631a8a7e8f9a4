// Where a verb writes: stdout, stderr, and a line that shows its progress.

/** The facts of a message, for scripts. The lists of several messages are joined. */
export type Fields = Readonly<Record<string, unknown>>;

export interface Output {
  /** Writes to stdout. `fields` appear only with `-w json` (json-output.ts). */
  write(chunk: string | Uint8Array, fields?: Fields): void;
  /** From now on, the process does not end when the reader of stdout leaves. */
  readonly outliveReader?: (() => void) | undefined;
  /** Asks for a password, if that must not go to stdout. */
  readonly prompt?: (text: string) => void;
  /** Writes a line to stderr. */
  complain(line: string): void;
  /**
   * If stderr is a terminal, shows the progress of a long command in place of the previous text; ''
   * clears it.
   */
  progress(text: string): void;
  /** Whether `progress` shows anything. */
  readonly showsProgress?: boolean;
  /** Whether stdout and stderr are terminals. */
  readonly terminals?: { readonly stdout: boolean; readonly stderr: boolean } | undefined;
}
