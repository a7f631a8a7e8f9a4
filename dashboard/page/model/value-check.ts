// Guesses the format of a value, and finds its first mistake. It never changes the text. Only the
// editor's script contains this file, because of its parsers.

import { parser } from '@lezer/json';
import { Lexer, Parser, parseAllDocuments } from 'yaml';

export type Format = 'text' | 'JSON' | 'YAML';

/** The YAML library calls itself for each level, and a full stack can end the tab. */
const yamlDepthMax = 200;
/** Its search for repeated keys takes quadratic time. */
const uniqueKeysCharsMax = 64 * 1024;

export function guessFormat(name: string, text: string): Format {
  if (/\.json$/i.test(name)) return 'JSON';
  if (/\.ya?ml$/i.test(name)) return 'YAML';
  const start = text.slice(0, 4_096).trimStart();
  // Neither a template, nor the section of an INI file, nor an IPv6 address.
  if (/^(\{(?![{%])|\[\s*(["[\]{]|-?[\d.]+\s*[,\]]))/.test(start)) return 'JSON';
  const [first = '', second] = start.split('\n').filter((line) => line.trim() !== '' && !line.startsWith('#'));
  return second !== undefined && /^(---\s*$|- |[\w.-]+:(\s|$))/.test(first) ? 'YAML' : 'text';
}

/** `line 2, column 5: …`; undefined if the text is valid. */
export function syntaxProblem(format: Format, text: string): string | undefined {
  const problem = format === 'JSON' ? jsonProblem(text) : format === 'YAML' ? yamlProblem(text) : undefined;
  if (problem === undefined) return undefined;
  const lines = text.slice(0, problem.at).split('\n');
  return `line ${lines.length}, column ${lines.at(-1)!.length + 1}: ${problem.message}`;
}

interface Problem {
  readonly at: number;
  readonly message: string;
}

function jsonProblem(text: string): Problem | undefined {
  try {
    JSON.parse(text);
    return undefined;
  } catch {
    // Not every browser says where.
    const cursor = parser.parse(text).cursor();
    while (!cursor.type.isError && cursor.next());
    const at = cursor.type.isError ? cursor.from : 0;
    const found = text.slice(at).trimStart().slice(0, 12).split('\n', 1)[0];
    if (text.startsWith('\ufeff')) return { at: 0, message: 'it begins with a byte order mark' };
    return { at, message: found ? `unexpected “${found}”` : 'it ends too early' };
  }
}

function yamlProblem(text: string): Problem | undefined {
  const levels = new Parser();
  for (const lexeme of new Lexer().lex(text)) {
    Array.from(levels.next(lexeme));
    if (levels.stack.length > yamlDepthMax) return { at: levels.offset, message: 'it is nested too deeply to check' };
  }
  const documents = parseAllDocuments(text, { prettyErrors: false, uniqueKeys: text.length <= uniqueKeysCharsMax });
  const [error] = 'empty' in documents ? documents.errors : documents.flatMap(({ errors }) => errors);
  return error && { at: error.pos[0], message: error.message };
}
