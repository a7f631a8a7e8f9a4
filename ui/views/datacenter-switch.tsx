// Links to the same view of other datacenters. Each loads the page again, so nothing of one is shown for another.

import type { JSX } from 'preact';
import type { Datacenters } from '../../dashboard/messages.ts';
import { usePolled } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import { place } from '../browser/state.ts';
import { hashOf, ownViews } from '../model/place.ts';
import { short } from '../model/shown-text.ts';

const periodMs = 30_000;

export function DatacenterSwitch(): JSX.Element | null {
  const { home = 'this one', others = [] } = usePolled<Datacenters>('data/datacenters', periodMs).data ?? {};
  if (others.length === 0 && datacenter === '') return null;
  const { view } = place.value;
  const hash = hashOf({ view: ownViews.has(view) ? 'services' : view, item: '' });
  return (
    <nav class="datacenters" aria-label="Datacenters">
      <span>Datacenter</span>
      {['', ...others].map((name) => (
        <a
          key={name}
          href={`./${name === '' ? '' : `?datacenter=${encodeURIComponent(name)}`}${hash}`}
          aria-current={name === datacenter ? 'true' : undefined}
        >
          {short(name || home, 32)}
        </a>
      ))}
    </nav>
  );
}
