// The title of the tab and of each place in its history. It begins with the bad news, so that a tab
// in the background tells it.

import { effect } from '@preact/signals';
import { viewTitles } from '../model/place.ts';
import { short } from '../model/shown-text.ts';
import { place } from './address.ts';
import { datacenter } from './server.ts';
import { connection, homeName, isCurrent, verdict } from './state.ts';

export function keepTitle(): void {
  effect(() => {
    const { problems, more } = verdict.value;
    const { view, item } = place.value;
    const count = problems.length + more;
    const news = !isCurrent.value && connection.value.state !== 'connecting' ? '(!) ' : count > 0 ? `(${count}) ` : '';
    const name = item === '' || view === 'keys' ? viewTitles[view] : short(item, 40);
    document.title = `${news}${name} – Rollcall ${short(datacenter || homeName.value, 40)}`;
  });
}
