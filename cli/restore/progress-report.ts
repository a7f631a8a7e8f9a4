// Shows how far a long command has come: in place at a terminal, and otherwise as an occasional line on stderr, for
// logs.

import type { Clock, Timer } from '../../common/runtime/clock.ts';
import type { Output } from '../terminal/output.ts';

const redrawMs = 200;
const lineMs = 5_000;

export class ProgressReport {
  readonly #clock: Clock;
  readonly #out: Output;

  constructor({ clock, out }: { readonly clock: Clock; readonly out: Output }) {
    this.#clock = clock;
    this.#out = out;
  }

  /** Shows `textOf` the number that the work last reported, until the work has ended. */
  async during<T>(
    textOf: (count: number) => string,
    work: (report: (count: number) => void) => Promise<T>,
  ): Promise<T> {
    const out = this.#out;
    let count = 0;
    const timer: Timer =
      out.showsProgress === true
        ? this.#clock.every(redrawMs, () => out.progress(textOf(count)))
        : this.#clock.every(lineMs, () => out.complain(textOf(count)));
    try {
      return await work((reached) => {
        count = reached;
      });
    } finally {
      timer.cancel();
      out.progress('');
    }
  }
}
