// Finds characters that an editor does not show, or shows as a blank or a plain quote. They come with text that was
// copied from a web page or a chat, and give a file that looks right another meaning. Pure.

import { FileProblem } from './file-problem.ts';

const invisible = /(?![ \t\n\r])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;
/** Of all formats. A quote that is not closed ends with its line. */
const quotedOrComment =
  /"(?:[^"\\\n]|\\.?)*"?|'[^'\n]*'?|(?<![^\s])(?:(?:#|\/\/).*|\/\*(?:[^*]|\*(?!\/))*(?:\*\/)?)|^;.*/gm;
/** A whole value between typographic quotes, which a word processor has put in the place of plain ones. */
const typographic =
  /[:=[{,-] ?[\u2018\u201a\u201c\u201e][^\n\u2018\u2019\u201a\u201c\u201d\u201e]*[\u2019\u2018\u201d\u201c] ?(?:[,\]}:]|$)/;

/** `a no-break space (U+00A0)` for the first such character; undefined if there is none. */
export function invisibleName(text: string): string | undefined {
  const [character] = text.match(invisible) ?? [];
  if (character === undefined) return undefined;
  const kind =
    character === '\u00a0'
      ? 'a no-break space'
      : /\p{Z}/u.test(character)
        ? 'an unusual space'
        : 'an invisible character';
  return `${kind} (U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')})`;
}

/** Comments may have any, and quoted text any space. After a letter that is not ASCII, one may be a part of a word or an emoji. */
export function refuseInvisible(text: string): void {
  if (!/[^\t\n -~]/.test(text)) return;
  for (const [index, content] of text.replace(quotedOrComment, harmless).split('\n').entries()) {
    if (typographic.test(content.trimEnd()))
      throw new FileProblem('has a value in typographic quotes; type plain ones instead, or around them', index + 1);
    for (const { 0: character, index: at } of content.matchAll(invisible)) {
      const isOfWord = /[^\t -~]/.test(content.charAt(at - 1)) || /^\ufe0f\u20e3/.test(content.slice(at, at + 2));
      if (isOfWord) continue;
      const advice = /\p{Z}/u.test(character) ? 'type a space instead, or put the text in quotes' : 'remove it';
      throw new FileProblem(`has ${invisibleName(character)} in column ${at + 1}; ${advice}`, index + 1);
    }
  }
}

/** A quoted text or a comment without what it may have. A `/*` that is never closed is a pattern of file names. */
function harmless(part: string): string {
  if (/^["']/.test(part)) return part.replace(/[\p{Z}\u2018-\u201e]/gu, ' ');
  return part.startsWith('/*') && !part.endsWith('*/') ? part : part.replace(/[^\n]/g, ' ');
}
