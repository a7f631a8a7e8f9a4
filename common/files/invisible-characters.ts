// Finds characters that an editor does not show, or shows as a blank. They come with text that was
// copied from a web page or a chat, and make a file fail that looks right. Readers add the note to
// their message; it quotes nothing of the file. Pure.

const invisible = /(?![ \t\n\r])[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}\u2800]/gu;
/** A comment before any quote. */
const comment = /^[ \t]*(?:#|\/\/)|[ \t]#/;

const names: Readonly<Record<number, string>> = {
  160: 'a no-break space',
  173: 'a soft hyphen',
  8203: 'a zero-width space',
  8204: 'a zero-width non-joiner',
  8205: 'a zero-width joiner',
  8206: 'a left-to-right mark',
  8207: 'a right-to-left mark',
  8232: 'a line separator',
  8233: 'a paragraph separator',
  8239: 'a narrow no-break space',
  8288: 'a word joiner',
  12288: 'an ideographic space',
  65279: 'a byte order mark',
};

/** Named in one note; a line of JSON may have some in its texts before the one that is wrong. */
const perLineMax = 3;

/** `a no-break space (U+00A0)` for the first such character; undefined if there is none. */
export function invisibleName(text: string): string | undefined {
  const [first] = text.matchAll(invisible);
  return first && nameOf(first[0]);
}

function nameOf(character: string): string {
  const code = character.codePointAt(0)!;
  const other = /\p{Z}/u.test(character) ? 'an unusual space' : 'an invisible character';
  return `${names[code] ?? other} (U+${code.toString(16).toUpperCase().padStart(4, '0')})`;
}

/** By line, from 1: `line 3, column 6 has a no-break space (U+00A0)`. Comments do not count. */
export function invisibleNotes(text: string): ReadonlyMap<number, string> {
  const notes = new Map<number, string>();
  if (text.search(invisible) < 0) return notes;
  for (const [index, line] of text.split('\n').entries()) {
    const commentAt = line.search(comment);
    const content = commentAt < 0 || /["']/.test(line.slice(0, commentAt)) ? line : line.slice(0, commentAt);
    const found: string[] = [];
    for (const { 0: character, index: at } of content.matchAll(invisible)) {
      found.push(`column ${Array.from(content.slice(0, at)).length + 1} has ${nameOf(character)}`);
      if (found.length === perLineMax) break;
    }
    if (found.length > 0) notes.set(index + 1, `line ${index + 1}, ${found.join(', ')}`);
  }
  return notes;
}

export function withNote(message: string, note: string | undefined): string {
  return note === undefined ? message : `${message}; ${note}`;
}

/** A parser may notice the damage in another line, so any note is better than none. */
export function nearestNote(notes: ReadonlyMap<number, string>, line = 1): string | undefined {
  let nearest: number | undefined;
  for (const at of notes.keys())
    if (nearest === undefined || Math.abs(at - line) < Math.abs(nearest - line)) nearest = at;
  return nearest === undefined ? undefined : notes.get(nearest);
}
