// Whether the page is as narrow as on a phone: rows then have two lines.

import { signal } from '@preact/signals';

const query = matchMedia('(max-width: 720px)');

export const isNarrow = signal(query.matches);
query.addEventListener('change', () => {
  isNarrow.value = query.matches;
});
