// The whole value of a key, in a form that gives back exactly its bytes and fits into JSON.

import { utf8Text } from '../../keys/key-name.ts';

/** Text, or one character for each byte of a value that is not text. Null if the key does not exist. */
export type Content = string | { readonly latin1: string } | null;

export function contentOf(bytes: Uint8Array): NonNullable<Content> {
  return (bytes.includes(0) ? undefined : utf8Text(bytes)) ?? { latin1: latin1Of(bytes) };
}

export function bytesOf(content: NonNullable<Content>): Uint8Array<ArrayBuffer> {
  return typeof content === 'string' ? new TextEncoder().encode(content) : bytesOfLatin1(content.latin1);
}

export function isBinary(content: Content): content is { readonly latin1: string } {
  return typeof content === 'object' && content !== null;
}

export function isSame(a: Content, b: Content): boolean {
  return isBinary(a) && isBinary(b) ? a.latin1 === b.latin1 : a === b;
}

export function latin1Of(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
}

export function bytesOfLatin1(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
