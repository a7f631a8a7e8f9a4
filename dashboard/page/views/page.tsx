// The whole page: the sentence at the top, the choice of views, and the chosen view.

import type { JSX } from 'preact';
import type { Datacenters } from '../../messages.ts';
import { linkTo, place } from '../browser/address.ts';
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
  serverName,
  shownServices,
  signInProblem,
  signIns,
  wantsSignIn,
} from '../browser/state.ts';
import { isNarrow } from '../browser/width.ts';
import { ownViews, type View, views, viewTitles } from '../model/place.ts';
import { short } from '../model/shown-text.ts';
import { Cluster } from './cluster.tsx';
import { Command } from './command.tsx';
import { Events } from './events.tsx';
import { KeysEntrance } from './keys-entrance.tsx';
import { UseMap } from './map.tsx';
import { NodeDetails } from './node-details.tsx';
import { Nodes } from './nodes.tsx';
import { Alert, NotRead } from './notes.tsx';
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
        <Account key={`account ${signIns.value}`} />
        <nav class="views" aria-label="Views">
          {views
            .filter((view) => datacenter === '' || !ownViews.has(view))
            .map((view) => (
              <a
                key={view}
                href={linkTo({ view, item: '' })}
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
        <OtherCores />
        {isRefused || wantsSignIn.value ? <SignIn /> : <Alert text={signInProblem.value} />}
        {hasData && !isRefused ? (
          <div key={signIns.value}>
            {hasFactsFirst ? <Facts /> : null}
            {isOverview ? <SiteNotes /> : null}
            {showsPast.has(place.value.view) || place.value.at !== undefined ? <TimeSlider /> : null}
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
    services: shownServices.value.size,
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
          <a class="link" href={linkTo({ view: 'keys', item: '' })}>
            Open the keys that you may see.
          </a>
        );
      // The sentence at the top says why the list is empty.
      if (shownServices.value.size === 0 && place.value.item === '')
        return isCurrent.value && !past.value && !hello.value?.isPartial && datacenter === '' ? <Empty /> : null;
      return (
        <div class={place.value.item === '' ? 'panes' : 'panes split'}>
          <Services />
          {place.value.item === '' ? null : <ServiceDetails />}
        </div>
      );
    case 'map':
      return isLoaded.value ? <UseMap /> : <NotRead />;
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

/** The same view on the other core nodes, while the server of this page is away. */
function OtherCores(): JSX.Element | null {
  const own = hello.value?.role === 'server' ? hello.value.name : undefined;
  const others = cluster.value?.members.filter(
    ({ name, role, url }) => name !== own && role !== 'silent' && url.startsWith('http'),
  );
  if (connection.value.state !== 'lost' || !others?.length) return null;
  return (
    <p class="note other-cores">
      Open this page on{' '}
      {others.map(({ id, name, url }) => (
        <a key={id} class="link" href={`${url}/ui/${location.search}${linkTo(place.value)}`}>
          core node {short(name || id, 40)}
        </a>
      ))}
    </p>
  );
}

const periodMs = 30_000;

/**
 * The name of the datacenter, and links to the same view of the others. Each link loads the page again, so nothing of
 * one is shown for another.
 */
function DatacenterSwitch(): JSX.Element {
  useReloads(homeLoader, periodMs);
  const path = connection.value.state === 'refused' || hello.value === undefined ? '' : 'data/datacenters';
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
  const hash = linkTo({ view: ownViews.has(view) ? 'services' : view, item: '', filter: '' });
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
