// The names of which a `Holder` consists (fair-share.ts). They appear in the record of a node, which
// every host can read. So each is short and printable, and private text appears only as a digest.

import { hash } from 'node:crypto';

const shownCharsMax = 40;
/** Enough to tell a few clients apart, and too little to confirm the guess of a secret. */
const digestChars = 4;

/** `service web`. Empty if the text is, and then it is not shown. */
export function shownName(kind: string, text: string | undefined): string {
  return text ? `${kind} ${shortText(text)}` : '';
}

/** The beginning of a client's text, in printable ASCII. */
export function shortText(text: string): string {
  return text.slice(0, shownCharsMax).replace(/[^ -~]/g, '?');
}

/** `token #3fa1`. Empty if the text is. */
export function hiddenName(kind: string, text: string | undefined): string {
  return text ? `${kind} #${hash('sha256', text).slice(0, digestChars)}` : '';
}
