// How a process says in its record that a limit is almost used up: as one of its `problems`. Older
// releases show it as text. The share is rounded down to a tenth, so that the record rarely changes.
//
//     80% of the limit of waits is in use, the largest part by address 10.0.0.7, key app/

import { type LimitList, usedShare } from '../../common/runtime/limit-list.ts';

const problemCharsMax = 200;

export interface LimitProblem {
  readonly limit: string;
  readonly percent: number;
  readonly holder: string | undefined;
}

export function limitProblems(list: LimitList): readonly string[] {
  return list.near().map((near) => {
    const percent = 10 * Math.min(10, Math.floor(10 * usedShare(near)));
    return limitProblemText({ limit: near.name, percent, holder: near.holder }).slice(0, problemCharsMax);
  });
}

export function limitProblemText({ holder, limit, percent }: LimitProblem): string {
  return `${percent}% of the limit of ${limit} is in use${holder ? `, the largest part by ${holder}` : ''}`;
}

/** Undefined for any other problem. */
export function parseLimitProblem(text: string): LimitProblem | undefined {
  const [head, percent, limit] = /^(\d{1,3})% of the limit of ([^,]{1,60}) is in use/.exec(text) ?? [];
  if (head === undefined) return undefined;
  const holder = text.slice(`${head}, the largest part by `.length);
  return { limit: limit!, percent: Number(percent), holder: holder === '' ? undefined : holder };
}
