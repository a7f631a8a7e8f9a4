// The name of a key, wherever the page shows one. It is never cut off. model/name-look.ts decides its look.

import type { JSX } from 'preact';
import { entriesFolder, isWithin, nameBytes } from '../model/key-ids.ts';
import { nameLook } from '../model/name-look.ts';

interface KeyNameProps {
  readonly id: string;
  /** A folder whose name is left out. */
  readonly below?: string;
}

export function KeyName({ below, id }: KeyNameProps): JSX.Element {
  const pieces = nameLook(nameBytes(id, below));
  if (pieces.length === 0) return <i>(the folder itself)</i>;
  return (
    <bdi class="key" dir="ltr">
      {pieces.map(({ kind, text }, at) =>
        kind === 'plain' ? (
          text
        ) : (
          <bdi key={at} class={kind}>
            {text}
          </bdi>
        ),
      )}
    </bdi>
  );
}

/** For a list in which an entry of Consul's KV and a plain key may have the same name. */
export function NameWithKind({ id }: { readonly id: string }): JSX.Element {
  return (
    <>
      <KeyName id={id} />
      {isWithin(id, entriesFolder) ? null : <i> (plain key)</i>}
    </>
  );
}
