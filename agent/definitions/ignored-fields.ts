// Logs the fields of requests that are accepted and have no effect. Many clients register again and
// again, so each line is written once.

import type { Logger } from '../../common/log.ts';
import { dropOldest } from '../../common/runtime/drop-oldest.ts';
import type { Problem } from './field-reader.ts';

const fieldsShownMax = 10;
const fieldCharsMax = 100;
/** After this many different lines, the oldest may be written again. */
const linesMax = 1_000;

export class IgnoredFields {
  readonly #log: Logger;
  readonly #written = new Set<string>();

  constructor(log: Logger) {
    this.#log = log;
  }

  /** `subject`: what the request is about, such as `{ service: 'web-1' }`. */
  log(subject: Readonly<Record<string, string>>, ignored: readonly Problem[]): void {
    if (ignored.length === 0) return;
    const shown = ignored.slice(0, fieldsShownMax);
    const fields = shown.map(({ field, message }) => `${field.slice(0, fieldCharsMax)}: ${message}`).join('; ');
    const line = JSON.stringify([subject, fields]);
    if (this.#written.has(line)) return;
    this.#written.add(line);
    dropOldest(this.#written, linesMax);
    this.#log.warn('a registration has fields without effect', { ...subject, fields });
  }
}
