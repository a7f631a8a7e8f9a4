// What comes before the view Keys: its script is loaded, or the page says that this sign-in has no keys.

import { signal } from '@preact/signals';
import type { JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { hello, keyAccess } from '../browser/state.ts';
import type * as KeysScript from './keys.tsx';

const script = signal<typeof KeysScript | 'failed' | undefined>(undefined);

export function KeysEntrance(): JSX.Element | null {
  useEffect(() => {
    import('./keys.tsx').then(
      (loaded) => (script.value = loaded),
      () => (script.value = 'failed'),
    );
  }, []);
  const loaded = script.value;
  if (keyAccess.value === 'none') {
    return (
      <section aria-label="Keys">
        <h2>You have no access to keys.</h2>
        <p class="note">
          {hello.value?.role === 'agent' ? (
            'Sign in with an ACL token whose policy has a key or key_prefix rule.'
          ) : (
            <>
              This sign-in does not include them. An administrator gives you a prefix with{' '}
              <code>rollcall access grant NAME editor:PREFIX</code>.
            </>
          )}
        </p>
      </section>
    );
  }
  if (loaded === 'failed')
    return <p class="note wrong">This view could not be loaded. Reload the page: drafts stay.</p>;
  return loaded === undefined ? <p class="note loading">Loading…</p> : <loaded.Keys />;
}
