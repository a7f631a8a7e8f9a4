// Jobs of a host's dashboard. The peer gets the request that Consul's page sends for the same view.

import { ask, type Job, job, type Mark, type More, type Step, type Turn } from './job.ts';

/** Reads the page's stream until the services have arrived. Each sample opens it anew, and keeps it open. */
async function openPage({ system, cleanup }: Turn): Promise<void> {
  if (!system.isOurs) return;
  const stream = await system.request('edge', openPage.line);
  cleanup.teardown(() => stream.destroy());
  let received = '';
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
    received += chunk;
    if (received.endsWith('\n\n') && received.includes('"big"')) return void stream.resume();
  }
  throw new Error(`the stream has no services: ${received.slice(0, 400)}`);
}
openPage.line = 'GET /ui/data/stream';

const consulList = ask('', '"svc-', { peer: 'GET /v1/internal/ui/services', least: 'services' });
const stamp: Step = ({ values }) => Object.assign(values, { now: Date.now() });
const idOf = (key: string): string => Buffer.from(`/rollcall-kv/data/${key}`).toString('base64url');
const [folder, key] = [idOf('app/'), idOf('app/team-0/key-1')];
const grows = true;

function view(name: string, path: string, mark: Mark, more: More = {}): Job {
  const traits = { count: 5, isAlone: more.peer === undefined, before: [openPage, stamp], ...more };
  return job(`dashboard: ${name}`, ask(`GET /ui/data/${path}`, mark, more), traits);
}

export const dashboardJobs: readonly Job[] = [
  job('dashboard: the first list of services', [openPage, consulList], { grows }),
  view('a service', 'service/svc-2', 'svc-2-10', { peer: 'GET /v1/health/service/svc-2' }),
  view('the service big', 'service/big', 'big-', { peer: 'GET /v1/health/service/big', grows }),
  view('a level of keys', `keys?prefix=${folder}`, 'team-', { peer: 'GET /v1/kv/app/?keys&separator=/', grows }),
  view('a key', `key?key=${key}`, /vvvv|dnZ2/, { peer: 'GET /v1/kv/app/team-0/key-1' }),
  view('a search of keys', `keys/search?prefix=${folder}&words=key-199`, 'key-199', { grows, count: 2 }),
  view('the keys of a folder', `keys/folder?prefix=${folder}&values=true`, '{', { grows, count: 2 }),
  view('the latest edits', 'keys/edits', /[[{]/, { count: 2 }),
  view('deleted keys', 'keys/deleted', /[[{]/, { count: 2 }),
  view('nodes', 'nodes', '{', { grows }),
  view('the map', 'map?focus=', '{'),
  view('the callers of a service', 'callers/svc-2', /[[{]/),
  view('events', 'events', /svc-|big/),
  view('the past', 'past?at=$now', 'svc-', { grows, count: 2 }),
];
