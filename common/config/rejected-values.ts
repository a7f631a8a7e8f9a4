// Decides how much of a rejected value an error may show. The value may be a secret in the wrong place, or
// the following lines of a file after a missing quote, and errors end up in logs. Pure.

import { jsonIn } from '../runtime/json-in.ts';
import { maskBrokenUrls } from '../runtime/mask-urls.ts';
import type { Environment } from './environment.ts';

/** A shorter text is a typing error rather than a secret. */
const secretCharsMin = 8;
const shownCharsMax = 200;
/** A socket, a URL up to its path, `host:port` or a number, with the separator of a list. */
const address = /^(?:unixs?:\/\/[\w./-]*|[a-z]+:\/\/[\w.:*@[\]-]*|[\w.:[\]-]*:\d{1,5}\b|[\d.+-]+)[,; ]*/i;

/** A text in quotes after one of these words is ours, although the user may have typed it too. */
const adviceWords = ['command', 'mean', 'write', 'run', 'use', 'see', 'try', 'or'];

/** The addresses and numbers at the start of the first line, and four characters of a longer rest. */
export function excerpt(value: string): string {
  const line = maskBrokenUrls(value.split('\n', 1)[0]!);
  const start = line.slice(0, shownCharsMax);
  let end = 0;
  for (let found = address.exec(start); found !== null; found = address.exec(start.slice(end))) end += found[0].length;
  return line.length - end < secretCharsMin && !value.includes('\n') ? line : `${line.slice(0, end + 4)}...`;
}

/** The arguments, and the values of Rollcall's variables. */
export function givenValues(argv: readonly string[], env: Environment): string[] {
  const ours = Object.keys(env).filter((name) => /^(?:ROLLCALL|ETCD|ETCDCTL|CONSUL)_/.test(name));
  return [...argv.map((word) => word.replace(/^--?[\w-]+=/, '')), ...ours.map((name) => env[name] ?? '')];
}

/** For an error of usage: shortens whatever it quotes of `values`, whichever code has rejected them. */
export function withoutValues(message: string, values: readonly string[]): string {
  const withQuotes = values.filter((value) => value.includes('"'));
  const plain = withQuotes.reduce((text, value) => text.replaceAll(`"${value}"`, () => `"${excerpt(value)}"`), message);
  const known = values
    .flatMap((value) => [value, maskBrokenUrls(value)])
    .join('\0')
    .toLowerCase();
  const shortened = plain.replace(/(?<!\\)"((?:[^"\\]|\\.)*)"/gs, (whole, inner: string, at: number) => {
    const text = String(jsonIn(whole) ?? inner).replace(/(?:…|\.{3})$/, '');
    const isAdvice = adviceWords.some((word) => plain.endsWith(` ${word} `, at));
    return !isAdvice && known.includes(text.toLowerCase()) && excerpt(text) !== text ? `"${excerpt(text)}"` : whole;
  });
  return withoutLines(shortened, values);
}

/** For any error, such as one about a path: removes the lines of `values` from the line `first`, counted from 0. */
export function withoutLines(message: string, values: readonly string[], first = 1): string {
  const lines = values.flatMap((value) => value.split('\n').slice(first)).map((line) => line.trim());
  const hidden = lines.filter((line) => line.length >= secretCharsMin).sort((a, b) => b.length - a.length);
  return hidden.reduce((text, line) => text.replaceAll(line, '...').replaceAll('...\n...', '...'), message);
}
