import test from 'ava';
import { verbNames } from '../../../cli/verbs.ts';
import { listedRoutes } from '../../access/table.ts';
import { leftOut } from './left-out.ts';
import { parts } from './parts.ts';

const jobs = parts.flatMap((part) => part.jobs);
const measured = jobs.flatMap(({ steps }) => steps.flatMap(({ line }) => line?.split('?', 1) ?? []));

const routes = listedRoutes()
  .filter(({ ports }) => ports.includes('agent'))
  .map(({ method, path }) => `${method} ${path}`)
  // One only redirects, and the others only say that a name is missing.
  .filter((route, _, all) => !['GET /', 'GET /ui'].includes(route) && !all.includes(`${route}/*name`));

function isMeasured(name: string): boolean {
  const pattern = name.replaceAll('{', '(').replaceAll('}', ')?').replace(/\*\w+/, '.*').replace(/:\w+/, '[^/]+');
  return measured.some((line) => new RegExp(`^${pattern}( |$)`).test(line));
}

const unmeasured = [...routes, ...verbNames].filter((name) => !isMeasured(name));

test('every route of the agent and every command has a job, or a reason for having none', (t) => {
  t.deepEqual(
    unmeasured.filter((name) => !leftOut.some((start) => name.startsWith(start))),
    [],
  );
});

test('nothing is left out that has a job, or that no longer exists', (t) => {
  t.deepEqual(
    leftOut.filter((start) => !unmeasured.some((name) => name.startsWith(start))),
    [],
  );
});

test('no two jobs have the same name', (t) => {
  const names = jobs.map(({ name }) => name);
  t.deepEqual(names, [...new Set(names)]);
});
