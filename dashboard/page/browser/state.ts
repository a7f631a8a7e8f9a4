// The state of the page, as signals: what has arrived, the connection, and the time.
// address.ts has where the user is.

import { computed, effect, signal } from '@preact/signals';
import type { NodeRow, ServiceRow } from '../../../registry/overview/rows.ts';
import type { Hello, Home, Past } from '../../messages.ts';
import type { AgentAccess } from '../model/agent-command.ts';
import { clusterFlags } from '../model/cli-command.ts';
import { type Connection, headline, headlineAt } from '../model/headline.ts';
import { countNodes } from '../model/node-matrix.ts';
import { emptyOverview } from '../model/overview.ts';
import { place } from './address.ts';
import { Loader } from './loaded.ts';
import { datacenter, hasToken } from './server.ts';

export const overview = signal(emptyOverview);
// Parts of it: a view that reads one is drawn again only if that has changed.
export const services = computed(() => overview.value.services);
export const nodes = computed(() => overview.value.nodes);
export const nodesCount = computed(() => countNodes({ services: shownServices.value, nodes: shownNodes.value }));
export const cluster = computed(() => overview.value.cluster);
export const sites = computed(() => overview.value.sites);
export const timeline = computed(() => overview.value.timeline);
export const isUnkept = computed(() => overview.value.latest?.isUnkept === true);
export const freshness = computed(() => overview.value.latest?.freshness);
/** Whether the server knows the registry. Until then, nothing is missing, and nothing is there. */
export const isLoaded = computed(() => (freshness.value ?? 'loading') !== 'loading');
export const hello = signal<Hello | undefined>(undefined);
export const connection = signal<Connection>({ state: 'connecting', sinceMs: 0, problem: '' });
export const isConnected = computed(() => connection.value.state === 'live');
/** On the clock of the server; advances every few seconds. */
export const nowMs = signal(0);
/** A core node asks for a user, an agent for a token. */
export const hasUsers = signal(false);

/** Why the last attempt to sign in has failed. */
export const signInProblem = signal('');
/** The user has asked for the form, although the page shows something. */
export const wantsSignIn = signal(false);

/** Counts the changes of credentials. What was read with others must be dropped. */
export const signIns = signal(0);
/** The most that the person may do with any key. */
export const keyAccess = computed(() => hello.value?.keys ?? (hello.value?.mayWrite ? 'write' : 'read'));
/** The person sees no service, but may see keys. */
export const hasOnlyKeys = computed(
  () =>
    isLoaded.value &&
    services.value.size === 0 &&
    hello.value?.isPartial === true &&
    keyAccess.value !== 'none' &&
    datacenter === '',
);

export const homeLoader = new Loader<Home>();
/** The name of the server's own datacenter; empty while it is unknown. */
export const homeName = computed(() => homeLoader.state.value.data?.names.join(' or ') ?? '');

/** For commands that the page shows. */
export const flags = computed(() => (hello.value === undefined ? '' : clusterFlags(hello.value, location.origin)));

/** How other agents are probably reached: like the one of this page. A core node does not know. */
export const agentAccess = computed((): AgentAccess => {
  const isAgent = hello.value?.role === 'agent';
  return {
    isSecure: isAgent && location.protocol === 'https:',
    hasToken: isAgent && hasToken(),
    cacert: hello.value?.access?.cacert,
  };
});

/** What the user looks for in the present view. */
export const filterText = computed(() => place.value.filter ?? '');

export const serverName = computed(() => {
  const known = hello.value;
  return known === undefined ? 'the server' : `${known.role === 'agent' ? 'agent' : 'core node'} ${known.name}`;
});

const pastLoader = new Loader<Past>();

/** The state that the page shows; undefined for the present. */
export const past = computed(() => pastLoader.state.value.data);
export const pastProblem = computed(() => pastLoader.state.value.problem);

/** Where the slider is, also if nothing is known about that time; undefined for the present. */
export const chosenMs = computed(() => place.value.at);
/** The same, unless the page shows the present because that time cannot be read. */
export const pastMs = computed(() => (pastProblem.value === '' ? chosenMs.value : undefined));

const pastPath = computed(() => (chosenMs.value === undefined ? '' : `data/past?at=${chosenMs.value}`));

/** Whether the page still shows another time than the slider. */
export const isPastAwaited = computed(() => pastLoader.state.value.path !== pastPath.value);

signIns.subscribe(() => pastLoader.load(''));
effect(() => {
  signIns.value;
  if (isConnected.value || pastPath.value === '') pastLoader.load(pastPath.value);
});

/** The services at the time that the slider shows. */
export const shownServices = computed<ReadonlyMap<string, ServiceRow>>(() =>
  past.value === undefined ? services.value : new Map(past.value.services.map((row) => [row.label, row] as const)),
);

export const shownNodes = computed<ReadonlyMap<string, NodeRow>>(() =>
  past.value === undefined ? nodes.value : new Map(past.value.nodes.map((row) => [row.name, row] as const)),
);

export const verdict = computed(() =>
  past.value !== undefined && isConnected.value
    ? headlineAt(
        { services: shownServices.value, nodes: shownNodes.value, isPartial: hello.value?.isPartial },
        past.value.at,
        nowMs.value,
      )
    : headline({
        connection: connection.value,
        overview: overview.value,
        place: serverName.value,
        nowMs: nowMs.value,
        isPartial: hello.value?.isPartial,
      }),
);

/** Whether everything shown is the present state. */
export const isCurrent = computed(() => isConnected.value && freshness.value === 'live');
