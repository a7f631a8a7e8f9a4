// How the name of a key is drawn, so that different names look different. A character stands for itself
// only if it is known to be plain. All others become codes, and a backslash is doubled:
//
//     "port "  port␣        "pоrt", with a Cyrillic о  p\u{43e}rt        the bytes 63 e9  c\xe9

import { utf8Text } from '../../keys/key-name.ts';
import { latin1Of } from './key-content.ts';

export interface NamePiece {
  /** A `word` is not ASCII. It may be written from right to left, and must not move its neighbors. */
  readonly kind: 'plain' | 'word' | 'code';
  readonly text: string;
}

const otherScripts =
  'Cyrl Grek Armn Geor Hebr Arab Ethi Hang Thai Laoo Khmr Mymr Deva Beng Guru Gujr Taml Telu Knda Mlym Sinh';
/** A word is plain if it has one script (Unicode UTS #39, 5.1). */
const oneScript = otherScripts.split(' ').map((script) => new RegExp(`^\\p{scx=${script}}+$`, 'u'));
/** The Latin script has many other letters that copy those of ASCII. */
const latinLetter = /[a-zA-ZÀ-ÖØ-öø-ďđ-ķĹ-žƠơƯưȘ-țẠ-ỹ]/;
/** Chinese and Japanese have no blanks before a Latin word. */
const eastAsian = /[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}ー]/u;
/** Cyrillic, Greek and Armenian letters. A word of only these could pass for a Latin one. */
const likeLatin = /^[аеёорсухѕіїјһԁԛԝӏүАВЕЁКМНОРСТУХЅІЇЈԚԜӀҮαικνοόρυχϳΑΒΕΖΗΙΚΜΝΟΡΤΥΧͿհոսօցզՕՍՏԼ]+$/;

export function nameLook(name: Uint8Array): readonly NamePiece[] {
  const text = utf8Text(name);
  const whole = text ?? latin1Of(name);
  const pieces: NamePiece[] = [];
  const add = (kind: NamePiece['kind'], added: string): void => {
    pieces.push({ kind, text: (pieces.at(-1)?.kind === kind ? pieces.pop()!.text : '') + added });
  };
  for (const { 0: token, index } of whole.matchAll(/\p{L}[\p{L}\p{M}]*|./gsu)) {
    const isPlain = text !== undefined && /[^ -~]/.test(token) && isPlainWord(token);
    if (isPlain) add('word', token);
    else if (token === '\\') add('code', '\\\\');
    else if (token === ' ' && /[ /]/.test((whole[index - 1] ?? '/') + (whole[index + 1] ?? '/'))) add('code', '␣');
    else {
      for (const character of token) {
        const code = character.codePointAt(0)!.toString(16);
        if (/[ -~]/.test(character)) add('plain', character);
        else add('code', text === undefined ? `\\x${code.padStart(2, '0')}` : `\\u{${code}}`);
      }
    }
  }
  return pieces;
}

function isPlainWord(word: string): boolean {
  if (word !== word.normalize('NFKC') || /\p{DI}|\p{sc=Inherited}|(\p{M})\1/u.test(word)) return false;
  if (!/^\p{L}/u.test(word)) return /\p{Emoji_Presentation}/u.test(word);
  if ([...word].every((letter) => latinLetter.test(letter) || eastAsian.test(letter))) return true;
  return !likeLatin.test(word) && oneScript.some((script) => script.test(word));
}

/** For a message or a file. */
export function lookText(name: Uint8Array): string {
  return nameLook(name)
    .map(({ text }) => text)
    .join('');
}
