// A problem that follows from something that the user has just done, so screen readers announce it.

import { line } from '../model/shown-text.ts';

/** Nothing if the text is empty. */
export function Alert({ text }: { readonly text: string }) {
  if (text === '') return null;
  return (
    <p class="note wrong" role="alert">
      {line(text)}
    </p>
  );
}
