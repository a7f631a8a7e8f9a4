// Regular expressions of clients, for the operator `matches` of filters. JavaScript's own could run
// for minutes on a short text. RE2 has Go's syntax, as in Consul, and takes at most one step for
// each character and instruction; this file limits the steps of one filter.

import type { RE2JS } from 're2js';
import { lateLibraries } from '../runtime/late-libraries.ts';

/** For all patterns of a filter together. `a{1000}` has a thousand instructions. */
const charsMax = 1_024;
const instructionsMax = 2_000;
/** For all texts together: enough for a short pattern on the ids of 50,000 instances. */
const stepsMax = 20_000_000;

/** A filter, or a pattern in it, cannot be read or does not fit its rows. */
export class FilterProblem extends Error {
  override readonly name = 'FilterProblem';
}

export class LinearPatterns {
  #chars = 0;
  #instructions = 0;
  #steps = 0;

  /** Returns a function that says whether a text contains a match. Both throw a FilterProblem. */
  compile(source: string): (text: string) => boolean {
    this.#chars += source.length;
    if (this.#chars > charsMax) throw invalid('is too long');
    const pattern = compiled(source);
    const size = pattern.programSize();
    this.#instructions += size;
    if (this.#instructions > instructionsMax) throw invalid('is too long');
    // Most texts are names, tags and states, which many rows share.
    const known = new Map<string, boolean>();
    return (text) => {
      let isFound = known.get(text);
      if (isFound === undefined) {
        this.#steps += size * (text.length + 1);
        if (this.#steps > stepsMax) throw invalid('is too complex');
        isFound = pattern.test(text);
        known.set(text, isFound);
      }
      return isFound;
    };
  }
}

function compiled(source: string): RE2JS {
  const re2js = lateLibraries.re2js();
  try {
    return re2js.RE2JS.compile(source);
  } catch (error) {
    if (error instanceof re2js.RE2JSException) throw invalid(`is not valid: ${error.message}`);
    throw error;
  }
}

function invalid(problem: string): FilterProblem {
  return new FilterProblem(`the regular expression ${problem}`);
}
