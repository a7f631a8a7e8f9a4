// Splits HCL into names, strings and marks, each with its line. Comments, spaces and commas are left out.

export interface Token {
  readonly text: string;
  readonly line: number;
}

export function* hclTokens(text: string): Generator<Token> {
  for (let at = 0, line = 1; at < text.length;) {
    const end = tokenEnd(text, at);
    const token = text.slice(at, end);
    if (!/^(?:[\s,#]|\/[/*])/.test(token)) yield { text: token, line };
    for (; at < end; at++) if (text[at] === '\n') line++;
  }
}

const word = /[\p{L}\p{N}_.+-]+/uy;

function tokenEnd(text: string, start: number): number {
  const after = (mark: string, from: number): number => {
    const found = text.indexOf(mark, from);
    return found < 0 ? text.length : found + mark.length;
  };
  if (text[start] === '"') return stringEnd(text, start);
  if (text[start] === '#' || text.startsWith('//', start)) return after('\n', start);
  if (text.startsWith('/*', start)) return after('*/', start + 2);
  if (text.startsWith('<<', start)) {
    let end = after('\n', start);
    const mark = text
      .slice(start + 2, end)
      .replace(/^-/, '')
      .trim();
    while (end < text.length) {
      const lineStart = end;
      end = after('\n', end);
      if (text.slice(lineStart, end).trim() === mark) break;
    }
    return end;
  }
  word.lastIndex = start;
  return word.test(text) ? word.lastIndex : start + 1;
}

/** Within `${…}`, quotes and line ends do not end the string. */
function stringEnd(text: string, start: number): number {
  let braces = 0;
  for (let at = start + 1; at < text.length; at++) {
    const character = text[at];
    if (character === '\\') at++;
    else if (braces === 0 && (character === '"' || character === '\n')) return at + 1;
    else if (character === '{' && (braces > 0 || text[at - 1] === '$')) braces++;
    else if (character === '}' && braces > 0) braces--;
  }
  return text.length;
}
