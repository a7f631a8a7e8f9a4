// Finds characters that an editor does not show, or shows as a blank. They come with text that was
// copied from a web page or a chat, and give a file that looks right another meaning. Pure.

import { FileProblem } from './file-problem.ts';

const invisible = /(?![ \t\n\r])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;
const quotedOrComment = /"[^"]*"?|'[^']*'?|(?<![^ \t])(?:#|\/\/).*/gs;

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
  if (text.search(invisible) < 0) return;
  for (const [index, line] of text.split('\n').entries()) {
    const content = line.replace(quotedOrComment, (part) => (/^["']/.test(part) ? part.replace(/\p{Z}/gu, ' ') : ''));
    for (const { 0: character, index: at } of content.matchAll(invisible)) {
      const isOfWord = /[^\t -~]/.test(content.charAt(at - 1)) || /^\ufe0f\u20e3/.test(content.slice(at, at + 2));
      if (isOfWord) continue;
      const advice = /\p{Z}/u.test(character) ? 'type a space instead, or put the text in quotes' : 'remove it';
      throw new FileProblem(`has ${invisibleName(character)} in column ${at + 1}; ${advice}`, index + 1);
    }
  }
}
