// JSON with one entry a line. Only the space between the words changes: parsing and printing would
// round large numbers.

import { attempt } from '../../../common/runtime/attempt.ts';

const tokens = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g;

/** Returns undefined if the text is not a JSON object or list. */
export function jsonLayout(text: string): string | undefined {
  if (!/^\s*[{[]/.test(text)) return undefined;
  if (attempt(() => JSON.parse(text)) === undefined) return undefined;
  const found = text.match(tokens) ?? [];
  let depth = 0;
  let laid = '';
  const newLine = (): string => `\n${'  '.repeat(depth)}`;
  for (const [index, token] of found.entries()) {
    const before = found[index - 1];
    if (token === '}' || token === ']') {
      depth--;
      laid += before === '{' || before === '[' ? token : newLine() + token;
    } else {
      const startsEntry = before === '{' || before === '[' || before === ',';
      laid += (startsEntry ? newLine() : '') + (token === ':' ? ': ' : token);
      if (token === '{' || token === '[') depth++;
    }
  }
  return laid;
}
