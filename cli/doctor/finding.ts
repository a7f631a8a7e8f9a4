// A result of `rollcall doctor`: what was looked at, how it is, and what to do about it.

export interface Finding {
  /** `warning`: works, but will or may not for long. */
  readonly state: 'ok' | 'warning' | 'problem';
  readonly subject: string;
  readonly text: string;
  /** Empty for `ok`. */
  readonly advice: string;
}

export function ok(subject: string, text: string): Finding {
  return { state: 'ok', subject, text, advice: '' };
}

export function warning(subject: string, text: string, advice: string): Finding {
  return { state: 'warning', subject, text, advice };
}

export function problem(subject: string, text: string, advice: string): Finding {
  return { state: 'problem', subject, text, advice };
}

/** More findings of one kind are only counted. */
const listedMax = 10;

export function shortened(findings: readonly Finding[]): Finding[] {
  const shown = findings.slice(0, listedMax);
  const more = findings.length - shown.length;
  const [first] = shown;
  return more === 0 || first === undefined ? shown : [...shown, { ...first, text: `${more} more like this` }];
}
