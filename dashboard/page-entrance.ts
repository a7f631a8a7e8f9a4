// What a browser gets before anybody has signed in: the way to the page, and the name of the datacenter.
// Only hosts are given that name, so a core node repeats what their records say.

import { setJsonBody } from '../common/port/routes/json-answer.ts';
import type { Handler, Routes } from '../common/port/routes/routes.ts';
import type { Clock } from '../common/runtime/clock.ts';
import type { KeyAccess } from '../registry/kv/key-access.ts';
import { defaultDatacenter } from '../registry/records/names/dns-label.ts';
import { nodeRecords } from '../registry/records/nodes/node.ts';
import type { Home } from './messages.ts';

const recordsMax = 200;
const namesMax = 3;
/** Anybody may ask, so the store is read at most once in this time. */
const keptMs = 5_000;

export function addHomeRoute(router: Routes, names: () => Home['names'] | Promise<Home['names']>): void {
  router.get('/ui/data/home', 'public', async (context) => {
    context.set('Cache-Control', 'no-store');
    setJsonBody(context, { names: await names() } satisfies Home);
  });
}

const leadBrowser: Handler = (context, next) => {
  // Java's client accepts HTML too, and many monitors call themselves Mozilla.
  const isBrowser = context.get('Accept').includes('text/html') && context.get('User-Agent').startsWith('Mozilla/');
  return isBrowser ? context.redirect('ui/') : next();
};

/** `access` must be able to read the records of nodes. */
export function addCoreEntrance(router: Routes, access: KeyAccess, clock: Clock): void {
  // The port for browsers leads every client to the page.
  if (!router.declarations.some(({ path }) => path === '/')) router.get('/', 'public', leadBrowser);
  let kept: { readonly untilMs: number; readonly names: Promise<Home['names']> } | undefined;
  addHomeRoute(router, () => {
    const nowMs = clock.monotonicMs();
    if (kept === undefined || nowMs >= kept.untilMs) kept = { untilMs: nowMs + keptMs, names: reportedNames(access) };
    return kept.names;
  });
}

/** Only a running agent counts. In any other record, a missing name does not mean the default. */
async function reportedNames(store: KeyAccess): Promise<Home['names']> {
  const nodes = await nodeRecords.list(store, { limit: recordsMax, serializable: true });
  const names = nodes.flatMap(({ lease, record }) =>
    lease === 0n || record.external ? [] : (record.datacenter ?? defaultDatacenter),
  );
  return [...new Set(names)].sort().slice(0, namesMax);
}
