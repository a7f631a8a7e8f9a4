// A command line with a button that copies it.

import { useState } from 'preact/hooks';
import { hello } from '../browser/state.ts';
import { lines } from '../model/shown-text.ts';

/** `text`: as it is typed where `rollcall` is installed. */
export function Command({ text: installed }: { readonly text: string }) {
  const text = installed.replace(/^rollcall /, `${hello.value?.command ?? 'rollcall'} `);
  const [isCopied, setCopied] = useState(false);
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(text);
    setCopied(true);
  };
  return (
    <div class="command">
      <code>{lines(text)}</code>
      {/* Browsers offer the clipboard only over https and on this machine. */}
      {isSecureContext ? (
        <button type="button" onClick={() => void copy()} onBlur={() => setCopied(false)}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      ) : null}
    </div>
  );
}
