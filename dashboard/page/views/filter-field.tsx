// The filter or search of a view. Its text is a part of the address.

import type { JSX } from 'preact';
import { amend } from '../browser/address.ts';
import { filterText } from '../browser/state.ts';

interface FilterFieldProps {
  readonly 'aria-label': string;
  readonly 'aria-describedby'?: string;
  readonly placeholder: string;
  readonly maxLength?: number;
  readonly onKeyDown?: (event: KeyboardEvent & { readonly currentTarget: HTMLInputElement }) => void;
}

export function FilterField(props: FilterFieldProps): JSX.Element {
  return (
    <input
      {...props}
      id="filter"
      type="search"
      autocomplete="off"
      autocapitalize="off"
      spellcheck={false}
      value={filterText.value}
      onInput={({ currentTarget }) => amend({ filter: currentTarget.value })}
    />
  );
}
