import test from 'ava';
import { type ClientOptions, createClient } from '../../../common/client/cluster-client.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { silentLogger } from '../../../common/log.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { apiError, deadlineExceeded } from '../../../common/wire/api/errors.ts';
import {
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
} from '../../../common/wire/api/generated/messages.ts';
import { TransportError } from '../../../common/wire/grpc/transport-error.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { FakeNetwork } from './fake-dial.ts';

function connected(endpoints = 'a:1,b:1,c:1', options: Partial<ClientOptions> = {}) {
  const clock = new SimulatedClock();
  const network = new FakeNetwork();
  const log: string[] = [];
  const client = createClient({
    endpoints,
    clock,
    random: seededRandom(1),
    log: { ...silentLogger, info: (text) => log.push(text), warn: (text) => log.push(text) },
    inOrder: true,
    dial: network.dial,
    ...options,
  });
  const range = (timeoutMs?: number) =>
    client.range(RangeRequest.create(), outgoingCall({ timeoutMs })) as Promise<RangeResponse | string>;
  const put = () => client.put(PutRequest.create(), outgoingCall()) as Promise<PutResponse | string>;
  return { clock, network, client, log, range, put };
}

/** The outcome of a call as text, once it is known. */
function outcome(call: Promise<unknown>): { text: string | undefined } {
  const result: { text: string | undefined } = { text: undefined };
  call.then(
    (value) => {
      result.text = String(value);
    },
    (error: Error) => {
      result.text = `failed: ${error.message}`;
    },
  );
  return result;
}

test('calls share one connection to the endpoint in use', async (t) => {
  const { network, range, put } = connected();
  t.deepEqual(await Promise.all([range(), put(), range()]), ['a:1', 'a:1', 'a:1']);
  t.deepEqual(network.attempts, ['a:1']);
});

test('a connection that carries a thousand calls gets a second one beside it, and is used again when there is room', async (t) => {
  const { clock, network, range } = connected('a:1');
  await range();
  const first = network.connection('a:1');
  first.calls = 1_000;
  await clock.runFor(200);
  await range();
  await clock.settle();
  t.is(network.connections.length, 2);
  const served: number[] = [];
  for (const [index, connection] of network.connections.entries()) {
    connection.unary = async () => {
      served.push(index);
      return index as never;
    };
  }
  await range();
  first.calls = 10;
  await range();
  t.deepEqual(served, [1, 0]);
});

test('five thousand calls at once spread over connections, none of which gets more than servers take', async (t) => {
  const { clock, network, range } = connected('a:1');
  network.answer = () => new Promise(() => {});
  for (let count = 0; count < 5_000; count++) void range();
  await clock.runFor(1_000);
  const calls = network.connections.map((connection) => connection.calls);
  t.is(
    calls.reduce((sum, count) => sum + count, 0),
    5_000,
  );
  t.true(Math.max(...calls) <= 2_000, calls.join(', '));
});

test('an endpoint stays in use while one of its connections lives', async (t) => {
  const { clock, network, client, range } = connected('a:1');
  await range();
  const first = network.connection('a:1');
  first.calls = 1_000;
  await clock.runFor(200);
  await range();
  await clock.settle();
  first.lose(new Error('connection reset'));
  t.is(client.endpointStatus()[0]!.state, 'ready');
  t.is(await range(), 'a:1');
  network.connection('a:1').lose(new Error('connection reset'));
  t.is(client.endpointStatus()[0]!.state, 'failed');
});

test('an endpoint that accepts connections and closes them at once is retried with growing pauses', async (t) => {
  const { clock, network, range } = connected('a:1');
  await range();
  const hangUp = clock.every(10, () => {
    for (const connection of network.connections) if (connection.state === 'ready') connection.lose(new Error('reset'));
  });
  await clock.runFor(30_000);
  hangUp.cancel();
  t.true(network.attempts.length <= 16, `${network.attempts.length} connections in 30 s`);
});

test('without an order asked for, clients start at different endpoints', async (t) => {
  const firsts = new Set<string>();
  for (let seed = 1; seed <= 20; seed++) {
    const { range } = connected('a:1,b:1,c:1', { inOrder: false, random: seededRandom(seed) });
    firsts.add(String(await range()));
  }
  t.is(firsts.size, 3);
});

test('a dead first endpoint is passed over at once', async (t) => {
  const { network, range } = connected();
  network.fates.set('a:1', 'refuse');
  t.is(await range(), 'b:1');
});

test('an endpoint that does not answer is not waited for: the next one is tried meanwhile', async (t) => {
  const { clock, network, range } = connected();
  network.fates.set('a:1', 'ignore');
  const call = outcome(range());
  await clock.runFor(250);
  t.is(call.text, 'b:1');
});

test('while no endpoint is available, calls wait for the connect timeout, then report which endpoints failed and why', async (t) => {
  const { clock, network, put } = connected('a:1,b:1', { connectTimeoutMs: 1_000 });
  for (const name of ['a:1', 'b:1']) network.fates.set(name, 'refuse');
  const call = outcome(put());
  await clock.runFor(990);
  t.is(call.text, undefined);
  await clock.runFor(20);
  t.is(
    call.text,
    'failed: no endpoint is available (http://a:1: connect ECONNREFUSED a:1; http://b:1: connect ECONNREFUSED b:1)',
  );
});

test('a call with a shorter deadline than the connect timeout fails by its deadline', async (t) => {
  const { clock, network, range } = connected('a:1', { connectTimeoutMs: 5_000 });
  network.fates.set('a:1', 'ignore');
  const call = outcome(range(300));
  await clock.runFor(310);
  t.regex(call.text!, /no endpoint is available \(http:\/\/a:1: connecting\)/);
});

test('a mutation that waits for a connection survives a short restart', async (t) => {
  const { clock, network, put } = connected('a:1');
  network.fates.set('a:1', 'refuse');
  const call = outcome(put());
  await clock.runFor(500);
  network.fates.set('a:1', 'accept');
  await clock.runFor(300);
  t.is(call.text, 'a:1');
});

test('after a loss the next endpoint is used, and stays in use when the first is back', async (t) => {
  const { clock, network, client, log, range } = connected();
  await range();
  network.fates.set('a:1', 'refuse');
  network.connection('a:1').lose(new Error('connection reset'));
  t.is(await range(), 'b:1');
  network.fates.set('a:1', 'accept');
  await clock.runFor(10_000);
  t.deepEqual(log, ['endpoint failed', 'endpoint is back']);
  t.is(client.endpointStatus()[0]!.state, 'ready');
  t.is(await range(), 'b:1');
  network.connection('b:1').lose(new Error('connection reset'));
  network.fates.set('b:1', 'refuse');
  network.fates.set('c:1', 'refuse');
  t.is(await range(), 'a:1', 'the endpoint that came back is taken at once');
});

test('a failed endpoint is tried again with growing pauses up to the failure wait', async (t) => {
  const { clock, network, range } = connected('a:1,b:1', { failureWaitMs: 5_000 });
  network.fates.set('a:1', 'refuse');
  await range();
  await clock.runFor(60_000);
  const attempts = network.attempts.filter((name) => name === 'a:1').length;
  t.true(attempts >= 15 && attempts <= 32, `${attempts} attempts a minute`);
});

test('a server that sends GOAWAY gets no new calls, but finishes the old ones', async (t) => {
  const { network, range } = connected();
  await range();
  const old = network.connection('a:1');
  old.goAway();
  t.is(await range(), 'b:1');
  t.is(old.state, 'draining');
});

test('a mutation whose connection was lost on the way is not sent again', async (t) => {
  const { network, put } = connected();
  const sent: string[] = [];
  network.answer = async (endpoint) => {
    sent.push(endpoint);
    throw new TransportError('connection lost', false);
  };
  await t.throwsAsync(put(), { message: 'connection lost' });
  t.deepEqual(sent, ['a:1']);
});

test('a mutation that provably reached no handler goes to the next endpoint', async (t) => {
  const { clock, network, put } = connected();
  network.answer = async (endpoint) => {
    if (endpoint === 'a:1') throw new TransportError('refused', true);
    return endpoint;
  };
  const call = outcome(put());
  await clock.runFor(100);
  t.is(call.text, 'b:1');
});

test('a read tries the endpoints in turn until one has a leader', async (t) => {
  const { clock, network, range } = connected();
  const asked: string[] = [];
  network.answer = async (endpoint) => {
    asked.push(endpoint);
    if (endpoint !== 'c:1') throw apiError('noLeader');
    return endpoint;
  };
  const call = outcome(range());
  await clock.runFor(1_000);
  t.is(call.text, 'c:1');
  t.deepEqual(asked.slice(0, 3), ['a:1', 'b:1', 'c:1']);
});

test('a read is tried ten times at most', async (t) => {
  const { clock, network, range } = connected();
  let asked = 0;
  network.answer = async () => {
    asked++;
    throw apiError('noLeader');
  };
  const call = outcome(range());
  await clock.runFor(60_000);
  t.is(call.text, 'failed: etcdserver: no leader');
  t.is(asked, 10);
});

test('retries end with the deadline, and each attempt is given only what is left of it', async (t) => {
  const { clock, network, range } = connected();
  const timeouts: number[] = [];
  network.answer = async (_endpoint, _method, _request, { timeoutMs }) => {
    timeouts.push(timeoutMs!);
    throw apiError('noLeader');
  };
  const call = outcome(range(200));
  await clock.runFor(200);
  t.is(call.text, 'failed: etcdserver: no leader');
  t.true(timeouts.length >= 2 && timeouts.every((left, index) => index === 0 || left < timeouts[index - 1]!));
});

test('an answer that is an error of the request is not retried', async (t) => {
  const { network, range } = connected();
  let asked = 0;
  network.answer = async () => {
    asked++;
    throw apiError('compacted');
  };
  await t.throwsAsync(range(), { message: 'etcdserver: mvcc: required revision has been compacted' });
  t.is(asked, 1);
});

test('a cancelled call stops trying', async (t) => {
  const { clock, network, client } = connected();
  let asked = 0;
  network.answer = async (_endpoint, _method, _request, { signal }) => {
    asked++;
    if (signal!.aborted) throw apiError('requestCancelled');
    throw apiError('noLeader');
  };
  const call = outgoingCall();
  const result = outcome(client.range(RangeRequest.create(), call) as Promise<unknown>);
  await clock.runFor(30);
  call.cancel();
  await clock.runFor(60_000);
  t.regex(result.text!, /^failed/);
  t.true(asked <= 3);
});

test("the client's metadata goes with every call, the call's own winning", async (t) => {
  const { network, client } = connected('a:1', {
    metadata: new Map([
      ['token', 'client'],
      ['hasleader', 'true'],
    ]),
  });
  let seen: ReadonlyMap<string, string> | undefined;
  network.answer = async (endpoint, _method, _request, { metadata }) => {
    seen = metadata;
    return endpoint;
  };
  await client.range(RangeRequest.create(), outgoingCall({ metadata: new Map([['token', 'call']]) }));
  t.deepEqual(
    [...seen!],
    [
      ['token', 'call'],
      ['hasleader', 'true'],
    ],
  );
});

test('one endpoint can be asked by itself, without failover', async (t) => {
  const { clock, network, client } = connected('a:1,b:1', { connectTimeoutMs: 500 });
  t.is(String(await client.forEndpoint('http://b:1').range(RangeRequest.create(), outgoingCall())), 'b:1');
  network.fates.set('a:1', 'refuse');
  const call = outcome(Promise.resolve(client.forEndpoint('a:1').range(RangeRequest.create(), outgoingCall())));
  await clock.runFor(600);
  t.regex(call.text!, /failed: no endpoint is available \(http:\/\/a:1/);
});

test('a closed client fails what waits, leaves no timer and connects no more', async (t) => {
  const { clock, network, client, range } = connected('a:1');
  network.fates.set('a:1', 'ignore');
  const waiting = outcome(range());
  await clock.settle();
  await client.close();
  await clock.settle();
  t.is(waiting.text, 'failed: the client is closed');
  await t.throwsAsync(range(), { message: 'the client is closed' });
  await clock.runFor(60_000);
  t.is(network.attempts.length, 1);
  t.is(clock.pendingTimers, 0);
});

test('reads are repeated after "too many requests" while the budget lasts, and writes never', async (t) => {
  const { clock, network, put, range } = connected('a:1');
  let [sent, refusals] = [0, 1];
  network.answer = async (endpoint) => {
    sent++;
    if (refusals-- > 0) throw apiError('tooManyRequests');
    return endpoint;
  };
  const first = outcome(range());
  await clock.runFor(20_000);
  t.deepEqual([first.text, sent], ['a:1', 2]);
  [sent, refusals] = [0, Number.POSITIVE_INFINITY];
  const calls = [put(), ...Array.from({ length: 100 }, () => range())].map(outcome);
  await clock.runFor(5_000);
  t.is(sent, 101 + 10);
  t.true(calls.every(({ text }) => text === 'failed: etcdserver: too many requests'));
});

/** A long-lived client with a user, whose calls keep coming. `member` says how long each kind of answer takes. */
function loggingIn() {
  const credentials = { user: 'u', password: 'p' };
  const parts = connected(undefined, { credentials, loginPace: {} });
  const { clock, network, range } = parts;
  const member = { readMs: 1, loginMs: 100, loginError: undefined as Error | undefined, token: 'first' };
  const loginsMs: number[] = [];
  const take = (ms: number) => new Promise<void>((resolve) => clock.after(ms, resolve));
  network.answer = async (_, { name }, __, { metadata, timeoutMs = Number.POSITIVE_INFINITY }) => {
    if (name === 'authenticate') loginsMs.push(clock.monotonicMs());
    const ms = name === 'authenticate' ? member.loginMs : member.readMs;
    await take(Math.min(ms, timeoutMs));
    if (ms > timeoutMs) throw deadlineExceeded();
    if (name === 'authenticate') return member.loginError ? Promise.reject(member.loginError) : { token: member.token };
    if (metadata?.get('token') === member.token) return 'read';
    throw apiError(metadata?.has('token') ? 'invalidAuthToken' : 'userEmpty');
  };
  clock.every(500, () => void range().catch(() => {}));
  return { ...parts, loginsMs, member };
}

test('a long-lived client logs in only when the cluster has room, and sooner if it had a token', async (t) => {
  const { clock, loginsMs, member } = loggingIn();
  for (const readMs of [6_000, 2_000]) {
    member.readMs = readMs;
    await clock.runFor(60_000);
  }
  t.is(loginsMs.length, 0);
  member.readMs = 1;
  await clock.runFor(40_000);
  t.is(loginsMs.length, 1);
  Object.assign(member, { readMs: 1_000, token: 'second' });
  await clock.runFor(2_600);
  t.is(loginsMs.length, 2);
});

test('a slow login is neither given up nor repeated, although the calls that wait for it fail', async (t) => {
  const { clock, loginsMs, member, range } = loggingIn();
  member.loginMs = 45_000;
  const early = outcome(range());
  await clock.runFor(40_000);
  const late = outcome(range());
  await clock.runFor(10_000);
  t.regex(early.text!, /the login waits for the cluster/);
  t.deepEqual([late.text, loginsMs.length], ['read', 1]);
});

test('the pause after a failed login grows with its time, and with each failure', async (t) => {
  const count = async (loginMs: number, loginError: Error): Promise<number> => {
    const { clock, loginsMs, member } = loggingIn();
    Object.assign(member, { loginMs, loginError });
    await clock.runFor(120_000);
    return loginsMs.length;
  };
  const counts = [
    await count(100, apiError('timeout')),
    await count(100, apiError('authFailed')),
    await count(20_000, apiError('timeout')),
  ];
  t.true(counts[0]! <= 20 && counts[1]! <= 20 && counts[2]! <= 3 && counts[2]! >= 2, String(counts));
});

test('a long-lived client shows its token to every member before that would forget it', async (t) => {
  const { client, clock, network } = loggingIn();
  const { answer } = network;
  const seenMs = new Map<unknown, number>();
  network.answer = (to, method, request, call) => {
    if (call.metadata?.get('token') === 'first') seenMs.set(to, clock.monotonicMs());
    return answer(to, method, request, call);
  };
  for (let round = 0; round < 4; round++) {
    await clock.runFor(250_000);
    t.is([...seenMs.values()].filter((atMs) => clock.monotonicMs() - atMs < 250_000).length, client.endpoints.length);
  }
  t.true(client.endpoints.length > 1);
});
