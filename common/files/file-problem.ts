// Why a file that a person wrote cannot be read at all. The message never quotes the file, because
// problems are logged and published, and the text may be a secret.

export class FileProblem extends Error {
  /** Counts from 1; undefined for the whole file. */
  readonly line: number | undefined;
  /** The message without the line. */
  readonly reason: string;

  constructor(reason: string, line?: number) {
    super(line === undefined ? reason : `line ${line}: ${reason}`);
    this.line = line;
    this.reason = reason;
  }

  /** `web.yaml:7: …`. */
  in(path: string): string {
    return `${path}${this.line === undefined ? '' : `:${this.line}`}: ${this.reason}`;
  }
}
