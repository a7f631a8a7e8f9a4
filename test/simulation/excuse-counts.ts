// Counts how often each exception to a rule is used, and decides whether that is too often. Without a
// bound, an exception could grow until its rule no longer fails. Each simulator lists its own in excuses.ts.
//
// Worked example: an excuse may be used in 10% of the runs. Of 100 runs, 19 may use it, because chance
// adds up to three standard deviations of 3 runs. Of 5 runs, 2 may.

export interface Excuse {
  readonly reason: string;
  /** The largest share of the rule's checks or runs that it may excuse. */
  readonly shareMax: number;
  /** `runs` suits a rare excuse, which one run uses either never or at many checks in a row. */
  readonly of: 'checks' | 'runs';
}

/** The exceptions to one rule, by name. */
export interface Excuses<Name extends string = string> {
  readonly rule: string;
  readonly byName: Readonly<Record<Name, Excuse>>;
}

export type ExcuseName<Of> = Of extends Excuses<infer Name> ? Name : never;

interface Uses {
  checks: number;
  runs: number;
}

interface Row extends Excuse {
  readonly title: string;
  readonly used: number;
  readonly total: number;
  readonly isExceeded: boolean;
}

/** Fewer runs that use an excuse may be chance, so no single seed exceeds a share. */
const usingRunsMin = 3;
const deviationsMax = 3;

export function excusesFor<Name extends string>(rule: string, byName: Record<Name, Excuse>): Excuses<Name> {
  return { rule, byName };
}

/** The counts of one run, or the sum of several. */
export class ExcuseCounts {
  readonly rules = new Map<Excuses, Uses & { readonly byName: Map<string, Uses> }>();

  /** Counts one check of a rule, with the excuse that it needs, if any. Returns whether it has one. */
  note<Name extends string>(excuses: Excuses<Name>, name: NoInfer<Name> | false | undefined): boolean {
    const counts = this.#countsOf(excuses);
    counts.checks++;
    counts.runs = 1;
    if (!name) return false;
    counts.byName.set(name, { checks: (counts.byName.get(name)?.checks ?? 0) + 1, runs: 1 });
    return true;
  }

  add(other: ExcuseCounts): this {
    for (const [excuses, added] of other.rules) {
      const counts = this.#countsOf(excuses);
      Object.assign(counts, sum(added, counts));
      for (const [name, uses] of added.byName) counts.byName.set(name, sum(uses, counts.byName.get(name)));
    }
    return this;
  }

  /** One line for each excuse of each rule that was checked. */
  table(): string[] {
    return this.#rows().map(lineOf);
  }

  /** One line for each excuse that was used more than its share allows. */
  excesses(): string[] {
    return this.#rows().flatMap((row) => (row.isExceeded ? `${lineOf(row)}. It is meant for: ${row.reason}` : []));
  }

  #countsOf(excuses: Excuses): Uses & { readonly byName: Map<string, Uses> } {
    if (!this.rules.has(excuses)) this.rules.set(excuses, { checks: 0, runs: 0, byName: new Map() });
    return this.rules.get(excuses)!;
  }

  #rows(): Row[] {
    return [...this.rules].flatMap(([{ byName, rule }, all]) =>
      Object.entries(byName).map(([name, excuse]) => {
        const { of, shareMax } = excuse;
        const uses = all.byName.get(name) ?? { checks: 0, runs: 0 };
        // The checks of one run are not independent. Their share varies between runs by about its own size.
        const deviation = of === 'runs' ? Math.sqrt(shareMax * (1 - shareMax)) : shareMax;
        const limit = shareMax + (deviationsMax * deviation) / Math.sqrt(all.runs);
        const isExceeded = uses.runs >= usingRunsMin && uses[of] / all[of] > limit + Number.EPSILON;
        return { ...excuse, title: `${rule} / ${name}`, used: uses[of], total: all[of], isExceeded };
      }),
    );
  }
}

/** The excuses that these runs together have used too often. */
export function excessesOf(outcomes: readonly { readonly excuses: ExcuseCounts }[]): string[] {
  return outcomes.reduce((all, { excuses }) => all.add(excuses), new ExcuseCounts()).excesses();
}

function sum(one: Uses, other: Uses = { checks: 0, runs: 0 }): Uses {
  return { checks: one.checks + other.checks, runs: one.runs + other.runs };
}

function lineOf({ of, shareMax, title, total, used }: Row): string {
  const percent = (share: number): string => `${Number((100 * share).toPrecision(2))}%`;
  return `${title}: ${used} of ${total} ${of}, ${percent(used / total)} (at most ${percent(shareMax)})`;
}
