// Rules for the way tests wait: every wait for an event has a deadline, and listens before it acts.
// `harness/next-event.ts` has the waits that follow them. A stream stays open until its test ends it.

import { readdirSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { type AnyNode, parse } from 'acorn';
import { full } from 'acorn-walk';
import test from 'ava';

const sources = join(import.meta.dirname, '..', 'test');
/** The helper itself, these examples, and a program that waits for its user. */
const exempt = ['harness/next-event.ts', 'waits.test.ts', 'dashboard/page/run-screenshots.ts'];
const files = readdirSync(sources, { recursive: true, encoding: 'utf8' }).filter(
  (file) => file.endsWith('.ts') && !file.endsWith('.d.ts') && !exempt.includes(file),
);

const bareForms = [
  /import \{[^}]*\bonce\b[^}]*\} from '(node:)?events'/g,
  /\b(events|EventEmitter)\.once\(/g,
  /await new Promise(<.*>)?\(\(.*\) =>\s+[\w.]+\.(once|on)\(.*/g,
];

const bareWaits = (text: string): string[] => bareForms.flatMap((form) => text.match(form) ?? []);

/**
 * Finds each `fetch` that is to be aborted later, but whose response is dropped. Node.js cancels the
 * body of such a response at the next garbage collection.
 */
const droppedStreams = (text: string): string[] => text.match(/^ *(await|void) fetch\([^;]*\.signal\b/gm) ?? [];

/**
 * Finds each `await nextEvent(emitter, …)` that directly follows another `await`, during which the
 * event can pass. The statement that creates the emitter does not count.
 */
function lateWaits(javascript: string): string[] {
  const textOf = ({ start, end }: AnyNode): string => javascript.slice(start, end);
  const late: string[] = [];
  full(parse(javascript, { ecmaVersion: 'latest', sourceType: 'module' }), (node) => {
    if (node.type !== 'BlockStatement' && node.type !== 'Program') return;
    for (const [index, statement] of node.body.entries()) {
      const before = node.body[index - 1];
      if (before === undefined || !/\bawait\b/.test(textOf(before))) continue;
      const [, emitter] = /^[^{]*?await nextEvent\((\w+)[,.]/.exec(textOf(statement)) ?? [];
      if (emitter === undefined) continue;
      const declared = before.type === 'VariableDeclaration' ? before.declarations.map(({ id }) => textOf(id)) : [];
      if (!declared.join().match(/\w+/g)?.includes(emitter)) late.push(textOf(statement));
    }
  });
  return late;
}

test('every wait for an event has a deadline', (t) => {
  const found = files.flatMap((file) =>
    bareWaits(readFileSync(join(sources, file), 'utf8')).map((wait) => `${file}: ${wait}`),
  );
  t.deepEqual(found, [], 'use nextEvent');
});

test('no wait for an event begins right after another wait', (t) => {
  const found = files.flatMap((file) => {
    const text = readFileSync(join(sources, file), 'utf8');
    return text.includes('nextEvent(') ? lateWaits(stripTypeScriptTypes(text)).map((wait) => `${file}: ${wait}`) : [];
  });
  t.deepEqual(found, [], 'call nextEvent before the action, and await its result afterwards');
});

test('no stream is left to the garbage collector', (t) => {
  const found = files.flatMap((file) =>
    droppedStreams(readFileSync(join(sources, file), 'utf8')).map((call) => `${file}: ${call}`),
  );
  t.deepEqual(found, [], 'keep the response, and cancel its body');
});

test('the rules for waits tell the forbidden forms from the right ones', (t) => {
  t.is(bareWaits("import { EventEmitter, once } from 'node:events';").length, 1);
  t.is(bareWaits("await new Promise<void>((resolve) => socket.once('connect', resolve));").length, 1);
  t.deepEqual(bareWaits("await nextEvent(socket, 'connect');"), []);
  t.is(lateWaits("await first.resign(); await nextEvent(second, 'elected');").length, 1);
  t.is(lateWaits("for (const x of xs) await send(x); const [a] = await nextEvent(b.end(), 'response');").length, 1);
  t.deepEqual(lateWaits("const elected = nextEvent(second, 'elected'); await first.resign(); await elected;"), []);
  t.deepEqual(lateWaits("const client = await open(); await nextEvent(client, 'data');"), []);
  t.is(droppedStreams('await fetch(url, { signal: stop.signal });').length, 1);
  t.deepEqual(droppedStreams('const response = await fetch(url, { signal: stop.signal });'), []);
});
