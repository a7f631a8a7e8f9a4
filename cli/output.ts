// Where a verb writes: stdout, stderr, and a line that shows its progress.

export interface Output {
  /** Writes to stdout. */
  write(chunk: string | Uint8Array): void;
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
