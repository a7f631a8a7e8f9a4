// The name of the datacenter, and links to the same view of the others. Each link loads the page again, so
// nothing of one is shown for another.

import type { JSX } from 'preact';
import type { Datacenters } from '../../dashboard/messages.ts';
import { usePolled, useReloads } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import { connection, homeLoader, homeName, place } from '../browser/state.ts';
import { hashOf, ownViews } from '../model/place.ts';
import { short } from '../model/shown-text.ts';

const periodMs = 30_000;

export function DatacenterSwitch(): JSX.Element {
  useReloads(homeLoader, periodMs);
  const { state } = connection.value;
  const path = state === 'refused' || state === 'connecting' ? '' : 'data/datacenters';
  const { others = [] } = usePolled<Datacenters>(path, periodMs).data ?? {};
  const home = homeName.value || location.host;
  const hint = homeName.value === '' ? 'No running host has reported the name of this datacenter.' : 'Datacenter';
  if (others.length === 0 && datacenter === '')
    return (
      <p class="datacenters">
        <b title={hint}>{short(home, 70)}</b>
      </p>
    );
  const { view } = place.value;
  const hash = hashOf({ view: ownViews.has(view) ? 'services' : view, item: '' });
  return (
    <nav class="datacenters" aria-label="Datacenters">
      {[...new Set(['', ...others, datacenter])].map((name) => (
        <a
          key={name}
          href={`./${name === '' ? '' : `?datacenter=${encodeURIComponent(name)}`}${hash}`}
          aria-current={name === datacenter ? 'true' : undefined}
        >
          {short(name || home, 70)}
        </a>
      ))}
    </nav>
  );
}
