// Makes text from the registry or a server safe to print on a terminal: characters that would
// control the terminal are escaped as in JSON (`\u001b`). Text that is JSON stays valid and keeps
// its meaning.

/**
 * C0, DEL and C1 controls, line and paragraph separators, and characters that change the text
 * direction (Unicode UAX #9).
 */
const obeyed = /[\p{Cc}\u2028\u2029\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;
const named: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** For a single line or cell: also escapes line breaks. */
export function printableLine(text: string): string {
  return text.replace(obeyed, escaped);
}

/** For text whose line breaks and tabs are our own. */
export function printableText(text: string): string {
  return text.replace(obeyed, (character) => (/[\n\t]/.test(character) ? character : escaped(character)));
}

function escaped(character: string): string {
  return named[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Names the first ones, and counts the others: `host-1, host-2 and 4 more`. */
export function firstNames(names: readonly string[], shownMax: number): string {
  return names.slice(0, shownMax).join(', ') + (names.length > shownMax ? ` and ${names.length - shownMax} more` : '');
}
