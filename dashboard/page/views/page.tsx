// The whole page: the sentence at the top, the choice of views, and the chosen view.

import type { JSX } from 'preact';
import type { Datacenters } from '../../messages.ts';
import { usePolled, useReloads } from '../browser/polled.ts';
import { datacenter } from '../browser/server.ts';
import {
  cluster,
  connection,
  flags,
  freshness,
  hasOnlyKeys,
  hello,
  homeLoader,
  homeName,
  isCurrent,
  isLoaded,
  nodesCount,
  past,
  place,
  serverName,
  services,
  signInProblem,
  signIns,
  wantsSignIn,
} from '../browser/state.ts';
import { isNarrow } from '../browser/width.ts';
import { hashOf, ownViews, type View, views, viewTitles } from '../model/place.ts';
import { short } from '../model/shown-text.ts';
import { Alert } from './alert.tsx';
import { Cluster } from './cluster.tsx';
import { Command } from './command.tsx';
import { Events } from './events.tsx';
import { KeysEntrance } from './keys-entrance.tsx';
import { UseMap } from './map.tsx';
import { NodeDetails } from './node-details.tsx';
import { Nodes } from './nodes.tsx';
import { ServiceDetails } from './service-details.tsx';
import { Services } from './services.tsx';
import { Account, SignIn } from './sign-in.tsx';
import { SiteNotes } from './sites.tsx';
import { TimeSlider } from './time-slider.tsx';
import { Facts, ProblemCount, Verdict } from './verdict.tsx';

/** Views that follow the time slider. */
const showsPast: ReadonlySet<View> = new Set(['services', 'nodes', 'events']);

export function Page() {
  const isRefused = connection.value.state === 'refused';
  const hasData = freshness.value !== undefined;
  const server = <p class="server">{hello.value === undefined ? '' : serverName.value}</p>;
  const isOverview = place.value.view === 'services';
  const hasFactsFirst = isOverview && !isNarrow.value;
  return (
    <div class={isCurrent.value || !hasData ? 'page' : 'page outdated'}>
      <header class="masthead">
        <p class="brand">Rollcall</p>
        <DatacenterSwitch key={signIns.value} />
        {isNarrow.value ? null : server}
        <ProblemCount />
        <Account />
        <nav class="views" aria-label="Views">
          {views
            .filter((view) => datacenter === '' || !ownViews.has(view))
            .map((view) => (
              <a
                key={view}
                href={hashOf({ view, item: '' })}
                aria-current={place.value.view === view ? 'page' : undefined}
              >
                {viewTitles[view]}
                <Count view={view} />
              </a>
            ))}
        </nav>
      </header>
      <main>
        <Verdict />
        {isRefused || wantsSignIn.value ? <SignIn /> : <Alert text={signInProblem.value} />}
        {hasData ? (
          // Hidden, but kept, so that a draft outlives the session.
          <div key={signIns.value} hidden={isRefused}>
            {hasFactsFirst ? <Facts /> : null}
            {isOverview ? <SiteNotes /> : null}
            {showsPast.has(place.value.view) || past.value !== undefined ? <TimeSlider /> : null}
            <div class="view">
              {past.value === undefined || showsPast.has(place.value.view) ? null : (
                <p class="note">This view shows the present.</p>
              )}
              <CurrentView />
            </div>
            <footer>
              {isNarrow.value ? server : null}
              {hasFactsFirst ? null : <Facts />}
              {isOverview ? null : <SiteNotes />}
              {hello.value?.isPartial && place.value.view !== 'keys' ? (
                <p class="note">You see an instance only if you may read its service and its node.</p>
              ) : null}
            </footer>
          </div>
        ) : null}
      </main>
    </div>
  );
}

function Count({ view }: { readonly view: View }) {
  if (!isLoaded.value) return null;
  const counts: Partial<Record<View, number | undefined>> = {
    services: services.value.size,
    nodes: nodesCount.value,
    cluster: cluster.value?.members.length,
  };
  const count = counts[view];
  return count === undefined ? null : <small> {count}</small>;
}

function CurrentView() {
  switch (place.value.view) {
    case 'services':
      if (hasOnlyKeys.value && place.value.item === '')
        return (
          <a class="link" href={hashOf({ view: 'keys', item: '' })}>
            Open the keys that you may see.
          </a>
        );
      if (services.value.size === 0 && place.value.item === '')
        return isLoaded.value && !hello.value?.isPartial && datacenter === '' ? <Empty /> : null;
      return (
        <div class={place.value.item === '' ? 'panes' : 'panes split'}>
          <Services />
          {place.value.item === '' ? null : <ServiceDetails />}
        </div>
      );
    case 'map':
      return isLoaded.value ? <UseMap /> : null;
    case 'nodes':
      return (
        <div class={place.value.item === '' ? 'panes' : 'panes split'}>
          <Nodes />
          {place.value.item === '' ? null : <NodeDetails />}
        </div>
      );
    case 'events':
      return <Events />;
    case 'cluster':
      return <Cluster />;
    case 'keys':
      return <KeysEntrance />;
  }
}

const periodMs = 30_000;

/**
 * The name of the datacenter, and links to the same view of the others. Each link loads the page again, so nothing of
 * one is shown for another.
 */
function DatacenterSwitch(): JSX.Element {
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

/** What a newcomer sees before anything is registered: how to register something. */
function Empty() {
  return (
    <section class="empty" aria-label="How to begin">
      <p>Register a process for as long as it runs:</p>
      <Command text={`rollcall run${flags.value} --service web --port 8000 -- python3 -m http.server 8000`} />
      <p>Or write a key; its value says where the service is:</p>
      <Command text={`rollcall put /rollcall/services/web/web-1 127.0.0.1:8080${flags.value}`} />
    </section>
  );
}
