// Every call of the method table with requests that no correct client sends, over gRPC and JSON, on
// one core node. The node must respond to each with one of its own errors, must not change anything
// when it rejects a request, and must keep serving.

import assert from 'node:assert/strict';
import test, { type ExecutionContext } from 'ava';
import { methods } from '../../common/wire/api/generated/service.ts';
import { messageTypeOf } from '../../common/wire/api/json.ts';
import type { Method } from '../../common/wire/api/method.ts';
import { rollcallEndpoint } from '../harness/endpoints.ts';
import { grpcCalls, grpcOutcome } from '../harness/grpc-calls.ts';
import { type BadRequest, badRequests, misfitJson } from './bad-requests.ts';
import { put, range } from './cases/requests.ts';
import { ask } from './contract-case.ts';
import { grpcWire } from './grpc-wire.ts';
import { jsonWire } from './json-wire.ts';
import { emptied } from './run-case.ts';
import { Refused, type Wire } from './wire.ts';

/** Calls that wait for other clients, so no response is a valid outcome. */
const waits: ReadonlySet<string> = new Set(['watch', 'observe', 'lock', 'campaign', 'leaseKeepAlive']);
const silenceMs = 25;
/**
 * Calls without a response so far. One that gets its turn later would change what others compare.
 */
const unanswered = new WeakMap<Wire, Promise<unknown>[]>();
/** As in etcd, these return every error of the calls that they make as UNKNOWN. */
const passesOn: ReadonlySet<string> = new Set([
  'lock',
  'unlock',
  'campaign',
  'proclaim',
  'leader',
  'observe',
  'resign',
]);
/** Text that must not appear in any response to a client. */
const slips = /undefined|null|NaN|\[object|TypeError|RangeError|Cannot read|is not a function|is not implemented/;

const everyMethod = Object.values<Method>(methods);

async function inFrontOf(t: ExecutionContext, open: (address: string) => Wire): Promise<Wire> {
  const wire = open(await rollcallEndpoint(t));
  t.teardown(() => wire.close());
  await wire.unary(put('before', '1').method, put('before', '1').request);
  return wire;
}

/** Everything that a rejected call must leave unchanged. */
async function fingerprint(wire: Wire): Promise<string> {
  const answers = ['hash', 'leaseLeases', 'memberList', 'alarm', 'userList', 'roleList', 'authStatus'] as const;
  const parts: unknown[] = [];
  for (const name of answers) {
    const { method, request } = ask(name);
    const answer = (await wire.unary(method, request)) as { header?: { revision: number } };
    parts.push({ ...answer, header: answer.header?.revision });
  }
  return JSON.stringify(parts, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
}

/** `OK`, `waits`, or `CODE message`. */
async function outcomeOf(wire: Wire, method: Method, request: unknown): Promise<string> {
  if (method.requestStream || method.responseStream) return streamOutcome(wire, method, request);
  const answered = wire.unary(method, request).then(
    () => 'OK',
    (error: unknown) => {
      if (error instanceof Refused) return String(error);
      throw error;
    },
  );
  if (!waits.has(method.name)) return answered;
  unanswered.set(wire, [...(unanswered.get(wire) ?? []), answered.catch(() => {})]);
  let timer: NodeJS.Timeout | undefined;
  const silence = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, silenceMs, 'waits');
  });
  try {
    return await Promise.race([answered, silence]);
  } finally {
    clearTimeout(timer);
  }
}

async function streamOutcome(wire: Wire, method: Method, request: unknown): Promise<string> {
  const stream = wire.open(method);
  const { heard } = stream;
  stream.send(request);
  if (!method.requestStream) stream.halfClose();
  await heard.until(() => heard.messages.length > 0, waits.has(method.name) ? silenceMs : undefined);
  stream.cancel();
  if (heard.messages.length > 0) return 'OK';
  return heard.outcome ?? 'waits';
}

function checkWords(method: Method, outcome: string): void {
  if (outcome === 'OK') return;
  if (outcome === 'waits') {
    assert.ok(waits.has(method.name), 'it is not answered');
    return;
  }
  assert.doesNotMatch(outcome, slips);
  assert.doesNotMatch(outcome, /^(INTERNAL|ABORTED|DEADLINE_EXCEEDED|UNAVAILABLE)/);
  if (!passesOn.has(method.name)) assert.doesNotMatch(outcome, /^UNKNOWN/);
  assert.match(outcome, /^[A-Z_]+ \S/, 'a code and a message');
}

/** The outcomes of all requests of a call, and the errors found. */
async function sendOnce(wire: Wire, method: Method, requests: readonly BadRequest[]) {
  const refused: BadRequest[] = [];
  const wrong: string[] = [];
  for (const request of requests) {
    try {
      const outcome = await outcomeOf(wire, method, request.message);
      checkWords(method, outcome);
      if (outcome !== 'OK' && outcome !== 'waits') refused.push(request);
      // A raised alarm would make all following requests fail.
      if (outcome === 'OK' && method.name === 'alarm') await emptied(wire);
    } catch (error) {
      wrong.push(`${method.name}: ${request.what}: ${(error as Error).message}`);
    }
  }
  return { refused, wrong };
}

/**
 * The rejected requests that changed something nevertheless. They are checked one by one only if
 * their total effect is not zero.
 */
async function changing(wire: Wire, method: Method, refused: readonly BadRequest[]): Promise<string[]> {
  // Without the keys that they wait for, all of them get their turn.
  await emptied(wire);
  await Promise.all(unanswered.get(wire) ?? []);
  await emptied(wire);
  const before = await fingerprint(wire);
  for (const { message } of refused) await outcomeOf(wire, method, message);
  if ((await fingerprint(wire)) === before) return [];
  const found: string[] = [];
  for (const { what, message } of refused) {
    const last = await fingerprint(wire);
    const outcome = await outcomeOf(wire, method, message);
    if (outcome === 'OK' || outcome === 'waits') continue;
    const now = await fingerprint(wire);
    if (now !== last) found.push(`${method.name}: ${what}: ${outcome}, but ${last} became ${now}`);
  }
  return found;
}

/**
 * What a rejected request changes does not depend on the transport, so it is checked over one of
 * them.
 */
async function sendEverything(t: ExecutionContext, wire: Wire, { compare }: { compare: boolean }): Promise<void> {
  let sent = 0;
  for (const [number, method] of everyMethod.entries()) {
    if (!wire.carries(method)) continue;
    await emptied(wire);
    const requests = await badRequests(messageTypeOf(method.request), number);
    sent += requests.length;
    const { refused, wrong } = await sendOnce(wire, method, requests);
    if (compare) wrong.push(...(await changing(wire, method, refused)));
    // Each assertion gives the rest its whole time again.
    t.deepEqual(wrong, []);
  }
  t.true(sent > everyMethod.length * 20, `${sent} requests`);
  await emptied(wire);
  await wire.unary(put('after', '2').method, put('after', '2').request);
  const { method, request } = range('after');
  t.is(((await wire.unary(method, request)) as { count: number }).count, 1);
}

test('bad requests over gRPC are answered, and change nothing where they are refused', async (t) => {
  t.timeout(240_000);
  await sendEverything(t, await inFrontOf(t, grpcWire), { compare: true });
});

test('bad requests over JSON are answered, with the status of the code', async (t) => {
  t.timeout(240_000);
  const open = (address: string): Wire => jsonWire(address, { streams: 'http', older: false });
  await sendEverything(t, await inFrontOf(t, open), { compare: false });
});

test('JSON of another kind than a field has is 400, and the answer names the field', async (t) => {
  const address = await rollcallEndpoint(t);
  const wrong: string[] = [];
  for (const method of everyMethod) {
    if (method.httpPaths.length === 0) continue;
    for (const { text, field } of misfitJson(messageTypeOf(method.request))) {
      const response = await fetch(`http://${address}${method.httpPaths[0]}`, { method: 'POST', body: text });
      const body = await response.text();
      if (response.status === 400 && body.includes('"code":3') && body.includes(field)) continue;
      wrong.push(`${method.name} ${text}: ${response.status} ${body}`);
    }
  }
  t.deepEqual(wrong, []);
});

test('invalid messages are refused by every unary call, with grpc-go’s message', async (t) => {
  const calls = grpcCalls(t, await rollcallEndpoint(t));
  for (const { path, name, requestStream, responseStream } of everyMethod) {
    if (requestStream || responseStream) continue;
    t.regex(await grpcOutcome(calls.raw(path, Buffer.of(0x0a, 0xff))), /^INTERNAL grpc: .*unmarshal/, name);
  }
});
