// Text from the registry, as it may be shown: markup is no danger, because the page only ever sets
// text. Characters that nobody can see, or that change the direction of what follows, are replaced
// by their codes.

import { printableLine, printableText } from '../../../common/printable-text.ts';

/** A name, a tag or one line of output. */
export function line(text: string): string {
  return printableLine(text);
}

/** Several lines. */
export function lines(text: string): string {
  return printableText(text);
}

/** For places with little room. */
export function short(text: string, charsMax: number): string {
  const shown = printableLine(text.slice(0, charsMax + 1));
  return shown.length > charsMax ? `${shown.slice(0, charsMax - 1)}…` : shown;
}
