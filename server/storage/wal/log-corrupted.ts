// The errors of openLog. Neither is ever repaired silently: the operator decides.

import { damageAdvice } from '../damage-advice.ts';

/** The log contradicts itself somewhere other than in its unsynced tail. */
export class LogCorrupted extends Error {
  override readonly name = 'LogCorrupted';
  readonly file: string;
  readonly offset: number;

  constructor(problem: string, place: { file: string; offset: number }) {
    super(`the write-ahead log is damaged: ${problem} (${place.file}, offset ${place.offset}); ${damageAdvice}`);
    this.file = place.file;
    this.offset = place.offset;
  }
}

/** The directory has no log; a new member creates one with createLog. */
export class LogMissing extends Error {
  override readonly name = 'LogMissing';
}
