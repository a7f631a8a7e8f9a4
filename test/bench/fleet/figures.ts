// The figures of one run of the fleet. Each is printed as soon as it is known, because a large run
// takes minutes and may fail. At the end, they are appended to a file as one line of JSON.

import { appendFileSync } from 'node:fs';
import type { Run, Unit } from '../suite.ts';

/** A line of the file. */
export interface FleetResult {
  readonly product: string;
  readonly hosts: number;
  readonly isSecure: boolean;
  readonly isJoined: boolean;
  readonly spreadSeconds: number;
  /** By title. */
  readonly figures: Record<string, { readonly value: number; readonly unit: string }>;
  /** Why the run has failed; empty if it has not. */
  readonly problems: string[];
}

export class Figures {
  readonly #run: Run;
  readonly #result: FleetResult;

  constructor(run: Run, hosts: number) {
    const { isJoined, isSecure, spreadSeconds, jsonFile } = run.fleet;
    this.#run = run;
    this.#result = { product: run.product.name, hosts, isSecure, isJoined, spreadSeconds, figures: {}, problems: [] };
    if (jsonFile === undefined) return;
    // A file that cannot be written must fail before the run, not after it.
    appendFileSync(jsonFile, '');
    run.cleanup.teardown(() => appendFileSync(jsonFile, `${JSON.stringify(this.#result)}\n`));
  }

  get problems(): readonly string[] {
    return this.#result.problems;
  }

  record(title: string, unit: Unit, value: number): void {
    this.#run.record(title, unit, value);
    this.#result.figures[title] = { value, unit: unit.name };
    console.error(`  ${title}: ${value.toFixed(unit.digits)} ${unit.name}`.trimEnd());
  }

  fail(problem: string): void {
    this.#result.problems.push(problem);
    console.error(`  FAILED: ${problem}`);
  }
}
