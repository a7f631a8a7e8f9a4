import test from 'ava';
import { parseNetwork } from '../../../common/host/network.ts';
import { seededRandom } from '../../../common/runtime/random.ts';
import { type Exchange, GuessedReplies } from '../../../dns/recursion/exchange.ts';
import { Forwarder } from '../../../dns/recursion/forwarder.ts';
import { withRecursors } from '../../../dns/recursion/host-lookup.ts';
import { Recursor } from '../../../dns/recursion/recursor.ts';
import { createStats } from '../../../dns/stats.ts';
import { labelsOf } from '../../../dns/wire/name.ts';
import { Rcode } from '../../../dns/wire/protocol.ts';
import { RecordingLogger } from '../../harness/recording-logger.ts';
import { SimulatedClock } from '../../harness/simulated-clock.ts';
import { buildQuery, wireName } from '../harness/build-query.ts';
import { address, buildReply, type ReplyOptions } from '../harness/build-reply.ts';
import { decodeMessage } from '../harness/decode-message.ts';
import { TestZone } from '../harness/zone-view.ts';

interface Sent {
  readonly transport: string;
  readonly server: string;
  readonly query: Buffer;
}

type Behavior = (sent: Sent) => (ReplyOptions & { readonly afterMs?: number }) | Error | 'silent';

const found: ReplyOptions = { answer: [['www.example.com', 'A', 60, address('192.0.2.1')]] };

/**
 * A forwarder whose recursors at 10.0.0.1, 10.0.0.2, … behave as the test says. A reply takes 10
 * ms.
 */
function forwarding(...behaviors: readonly Behavior[]) {
  const clock = new SimulatedClock();
  const log = new RecordingLogger();
  const stats = createStats();
  const sent: Sent[] = [];
  const exchange: Exchange = async (transport, { server, query, read, timeoutMs }) => {
    const message = { transport, server: server.host, query };
    sent.push(message);
    const behavior = behaviors[Number(server.host.split('.')[3]) - 1]!(message);
    const afterMs = behavior === 'silent' ? Infinity : 'afterMs' in behavior ? behavior.afterMs! : 10;
    const isSilent = behavior === 'silent' || afterMs > timeoutMs;
    await new Promise<void>((resolve) => clock.after(Math.min(timeoutMs, afterMs), resolve));
    if (isSilent) throw new Error('no reply');
    if (behavior instanceof Error) throw behavior;
    return read(buildReply(query, behavior))!;
  };
  const recursors = behaviors.map((_, index) => new Recursor({ host: `10.0.0.${index + 1}`, port: 53 }, log));
  const clients = [parseNetwork('10.0.0.0/8')!];
  const forwarder = new Forwarder({
    recursors,
    exchange,
    clock,
    random: seededRandom(1),
    stats,
    clients,
    staleForMs: 3_600_000,
  });
  const ask = async (name = 'www.example.com', id = 1, mayTruncate = true, from = '10.9.9.9') => {
    const start = buildQuery(name, { id, recursionDesired: true });
    const octets = start.subarray(12);
    const question = { octets, type: 1, dnssecOk: false, checkingDisabled: false };
    const asker = {
      start,
      opt: Buffer.alloc(0),
      staleOpt: Buffer.alloc(0),
      dnssecOk: false,
      octetsMax: 512,
      mayTruncate,
    };
    const key = octets.toString('latin1').toLowerCase();
    const response = await forwarder.answer(key.slice(0, -5), key, question, asker, from);
    return response === undefined ? undefined : decodeMessage(response);
  };
  const hosts = () => sent.map(({ transport, server }) => `${transport} ${server}`);
  return { clock, log, stats, sent, hosts, forwarder, recursors, ask };
}

test('only queries that ask for recursion, of clients that may, are forwarded', async (t) => {
  const { forwarder, sent } = forwarding(() => found);
  const zone = new TestZone({ forwarder });
  const rcode = (address: string, recursionDesired: boolean) => {
    const response = zone.responder.respond(buildQuery('example.com', { recursionDesired }), {
      transport: 'udp',
      address,
    });
    return response instanceof Promise ? 'forwarded' : decodeMessage(response!).rcode;
  };
  t.is(rcode('10.1.2.3', true), 'forwarded');
  t.is(rcode('127.0.0.1', true), 'forwarded');
  t.is(rcode('10.1.2.3', false), Rcode.REFUSED);
  t.is(rcode('192.0.2.1', true), Rcode.REFUSED);
  t.is(sent.length, 1);
});

test('equal questions at the same time become one query, and later ones are answered from the cache', async (t) => {
  const { clock, sent, ask, stats } = forwarding(() => found);
  const answers = [ask('www.example.com', 1), ask('WWW.example.com', 2), ask('www.example.com', 3)];
  await clock.runFor(20);
  t.deepEqual(
    (await Promise.all(answers)).map((answer) => [answer?.id, answer?.answer.length]),
    [1, 2, 3].map((id) => [id, 1]),
  );
  await clock.runFor(10_000);
  t.deepEqual((await ask())?.answer, ['www.example.com. 50 IN A 192.0.2.1']);
  t.is(sent.length, 1);
  t.deepEqual([stats.forwarded, stats.forwardedFromCache], [1, 1]);
  await clock.runFor(50_000);
  void ask();
  t.is(sent.length, 2);
});

test('ids of queries are not predictable from one another', async (t) => {
  const { clock, sent, ask } = forwarding(() => found);
  for (let index = 0; index < 50; index++) void ask(`w${index}.example.com`);
  await clock.runFor(20);
  const ids = sent.map(({ query }) => query.readUInt16BE(0));
  const steps = new Set(ids.slice(1).map((id, index) => id - ids[index]!));
  t.true(steps.size > 45);
});

test('a truncated reply is asked for again over TCP; if that fails, the client gets TC', async (t) => {
  const truncated = { ...found, isTruncated: true };
  const { clock, hosts, ask } = forwarding(({ transport }) => (transport === 'tcp' ? found : truncated));
  const answer = ask();
  await clock.runFor(100);
  t.false((await answer)?.flags.includes('tc'));
  t.deepEqual(hosts(), ['udp 10.0.0.1', 'tcp 10.0.0.1']);
  const blocked = forwarding(({ transport }) => (transport === 'tcp' ? new Error('refused') : truncated));
  const partial = blocked.ask();
  await blocked.clock.runFor(100);
  t.true((await partial)?.flags.includes('tc'));
});

test('a truncated reply is used only if no other recursor has the whole one, and never over TCP', async (t) => {
  const blocked: Behavior = ({ transport }) =>
    transport === 'tcp' ? new Error('refused') : { ...found, isTruncated: true };
  const two = forwarding(blocked, () => found);
  const answer = two.ask();
  await two.clock.runFor(100);
  t.false((await answer)?.flags.includes('tc'));
  const one = forwarding(blocked);
  const none = one.ask('www.example.com', 1, false);
  await one.clock.runFor(100);
  t.is(await none, undefined);
});

test('a name for which a recursor needs too long does not send all others to the next one', async (t) => {
  const isSlow = ({ query }: Sent) => decodeMessage(query).question?.startsWith('slow.');
  const { clock, sent, ask, log } = forwarding(
    (query) => (isSlow(query) ? 'silent' : found),
    () => found,
  );
  void ask('slow.example.com');
  await clock.runFor(1_600);
  sent.length = 0;
  void ask();
  t.deepEqual(
    sent.map(({ server }) => server),
    ['10.0.0.1'],
  );
  t.deepEqual(log.messages, []);
});

test('a recursor without EDNS is asked without it, and guessed replies lead to TCP', async (t) => {
  const old = forwarding(({ query }) => (query[11] === 1 ? { rcode: Rcode.FORMERR } : found));
  const answer = old.ask();
  await old.clock.runFor(100);
  t.is((await answer)?.answer.length, 1);
  const attacked = forwarding(({ transport }) => (transport === 'udp' ? new GuessedReplies('many') : found));
  const safe = attacked.ask();
  await attacked.clock.runFor(100);
  t.is((await safe)?.answer.length, 1);
  t.deepEqual(attacked.hosts(), ['udp 10.0.0.1', 'tcp 10.0.0.1']);
});

test('the next recursor answers for one that is silent, which is then asked last', async (t) => {
  let isSilent = true;
  const { clock, hosts, sent, ask, forwarder, log } = forwarding(
    () => (isSilent ? 'silent' : found),
    () => found,
  );
  const first = ask();
  await clock.runFor(2_000);
  t.is((await first)?.answer.length, 1);
  // The last one asks whether it is silent only for that name.
  t.deepEqual(hosts(), ['udp 10.0.0.1', 'udp 10.0.0.1', 'udp 10.0.0.2']);
  await clock.runFor(2_000);
  sent.length = 0;
  const second = ask('www2.example.com');
  await clock.runFor(20);
  t.is((await second)?.rcode, 0);
  t.deepEqual(hosts(), ['udp 10.0.0.2']);
  forwarder.start();
  isSilent = false;
  await clock.runFor(20_000);
  sent.length = 0;
  void ask('www3.example.com');
  t.deepEqual(hosts(), ['udp 10.0.0.1']);
  t.deepEqual(log.messages, ['the recursor does not reply', 'the recursor replies again']);
  forwarder.close();
});

test('while no recursor replies, an answer is used after its TTL', async (t) => {
  let isSilent = false;
  const { clock, sent, ask } = forwarding(() => (isSilent ? 'silent' : found));
  void ask();
  await clock.runFor(61_000);
  isSilent = true;
  const late = ask();
  await clock.runFor(1_801);
  t.deepEqual((await late)?.answer, ['www.example.com. 30 IN A 192.0.2.1']);
  await clock.runFor(5_000);
  sent.length = 0;
  t.is((await ask())?.answer.length, 1);
  t.is(sent.length, 0);
  isSilent = false;
  await clock.runFor(30_000);
  const fresh = ask();
  await clock.runFor(20);
  t.deepEqual((await fresh)?.answer, ['www.example.com. 60 IN A 192.0.2.1']);
  await clock.runFor(3_700_000);
  isSilent = true;
  const none = ask();
  await clock.runFor(5_000);
  t.is(await none, undefined);
});

test('failures of one recursor are not answers, and neither are referrals', async (t) => {
  const ns = [['com', 'NS', 60, wireName('a.gtld-servers.net')]] as const;
  const { clock, hosts, ask } = forwarding(
    () => ({ rcode: Rcode.SERVFAIL }),
    () => ({ authority: ns, recursionAvailable: false }),
    () => ({ rcode: Rcode.REFUSED }),
    () => found,
  );
  const answer = ask();
  await clock.runFor(100);
  t.is((await answer)?.answer.length, 1);
  t.is(hosts().length, 4);
});

test('without any answer the client is told within 4.5 s, and a retry does not ask again at once', async (t) => {
  const { clock, sent, ask, stats } = forwarding(
    () => 'silent',
    () => 'silent',
  );
  let isDone = false;
  const answer = ask().then((response) => {
    isDone = true;
    return response;
  });
  await clock.runFor(4_400);
  t.false(isDone);
  await clock.runFor(101);
  t.true(isDone);
  t.is(await answer, undefined);
  const count = sent.length;
  t.is(await ask(), undefined);
  t.is(sent.length, count);
  t.is(stats.forwardFailures, 1);
  await clock.runFor(1_000);
  void ask();
  t.is(sent.length, count + 1);
});

test('the number of questions in progress is limited', async (t) => {
  const { clock, sent, ask } = forwarding(() => 'silent');
  for (let index = 0; index < 500; index++) void ask(`w${index}.example.com`);
  t.is(await ask('one.more.example.com'), undefined);
  t.is(sent.length, 500);
  await clock.runFor(10_000);
  t.is(clock.pendingTimers, 0);
});

test('a recursor that sends our queries back is not used until it no longer does', async (t) => {
  let isLoop = true;
  const { clock, log, sent, ask, forwarder } = forwarding(({ query }) => {
    const { question = '' } = decodeMessage(query);
    // The query comes back as if a client had asked.
    if (isLoop) void ask(question.slice(0, question.indexOf(' ') - 1));
    return { rcode: isLoop ? Rcode.SERVFAIL : Rcode.NXDOMAIN };
  });
  forwarder.start();
  await clock.runFor(100);
  t.is(sent.length, 1);
  t.is(log.lines.at(-1)?.level, 'error');
  t.is(await ask(), undefined);
  t.is(sent.length, 1);
  isLoop = false;
  await clock.runFor(10_000);
  t.is(log.lines.at(-1)?.level, 'info');
  void ask();
  t.is(sent.length, 3);
  forwarder.close();
});

test('whatever further recursors do, a slow answer of the first one reaches the client', async (t) => {
  const slow: Behavior = ({ query }) => (query[2] === 0 ? found : { ...found, afterMs: 4_000 });
  const others: readonly Behavior[] = [
    slow,
    () => 'silent',
    () => new Error('refused'),
    () => ({ rcode: Rcode.SERVFAIL }),
    () => ({ rcode: Rcode.NXDOMAIN }),
    () => ({}),
  ];
  for (const other of others) {
    for (const count of [0, 1, 7]) {
      const { clock, ask } = forwarding(slow, ...Array<Behavior>(count).fill(other));
      t.is((await clock.outcome(ask(), 4_001))?.answer.length, 1);
    }
  }
});

test('an absence from the second recursor counts once the first one is found to be silent', async (t) => {
  const { clock, ask } = forwarding(
    () => 'silent',
    () => ({ rcode: Rcode.NXDOMAIN }),
  );
  t.is((await clock.outcome(ask(), 3_001))?.rcode, Rcode.NXDOMAIN);
  t.is((await clock.outcome(ask('next.example.com'), 11))?.rcode, Rcode.NXDOMAIN);
});

test('a recursor without EDNS is also asked without it over TCP', async (t) => {
  const { clock, ask } = forwarding(({ query, transport }) =>
    query[11] === 1 ? { rcode: Rcode.FORMERR } : transport === 'udp' ? { isTruncated: true } : found,
  );
  t.is((await clock.outcome(ask()))?.answer.length, 1);
});

test('a name that was deleted does not return when the recursor falls silent', async (t) => {
  let behavior: ReturnType<Behavior> = found;
  const { clock, ask } = forwarding(() => behavior);
  await clock.outcome(ask());
  await clock.runFor(61_000);
  behavior = { rcode: Rcode.NXDOMAIN };
  t.is((await clock.outcome(ask()))?.rcode, Rcode.NXDOMAIN);
  behavior = 'silent';
  t.is(await clock.outcome(ask()), undefined);
});

test('the host name of an instance is looked up at the recursors if the system does not know it', async (t) => {
  const records = [
    ['db.example.com', 'CNAME', 60, wireName('www.example.com')],
    ['www.example.com', 'A', 60, address('192.0.2.1')],
    ['www.example.com', 'AAAA', 60, Buffer.from('20010db8000000000000000000000001', 'hex')],
  ] as const;
  let behavior: ReturnType<Behavior> = { answer: records };
  const { clock, forwarder } = forwarding(() => behavior);
  const lookUp = (system: () => Promise<string[]>) =>
    clock.outcome(withRecursors(system, (question) => forwarder.askUncached(question))('db.example.com'));
  const both = ['192.0.2.1', '2001:db8::1'];
  t.deepEqual(await lookUp(async () => ['10.0.0.9']), ['10.0.0.9']);
  t.deepEqual(await lookUp(async () => []), both);
  t.deepEqual(await lookUp(() => Promise.reject(new Error('EAI_AGAIN'))), both);
  behavior = { rcode: Rcode.NXDOMAIN };
  t.deepEqual(await lookUp(async () => []), []);
  behavior = 'silent';
  await t.throwsAsync(lookUp(async () => []));
});

const nameIn = ({ query }: Sent): string => labelsOf(query.toString('latin1', 12, query.indexOf(0, 12))).join('.');

test('a loop for one zone ends at once and is logged, also if the recursor asks first and only once', async (t) => {
  for (const isFirst of [false, true]) {
    const asked = new Set<string>(isFirst ? ['a.corp'] : []);
    const { ask, clock, log, recursors } = forwarding((sent) => {
      const name = nameIn(sent);
      if (!asked.has(name)) clock.after(1, () => void ask(name, 9, true, '10.0.0.1'));
      asked.add(name);
      return 'silent';
    });
    const outcomes: unknown[] = [];
    void ask('a.corp', 1, true, isFirst ? '10.0.0.1' : undefined).then((answer) => outcomes.push(answer));
    await clock.runFor(500);
    t.deepEqual(outcomes, [undefined]);
    t.regex(JSON.stringify(log.lines), /forwarding loop.*a\.corp/);
    t.not(recursors[0]!.state, 'looping');
  }
});

test("a recursor's own equal question is answered, and so is one that only another recursor can answer", async (t) => {
  const slow = forwarding(() => ({ ...found, afterMs: 1_000 }));
  const both = [slow.ask(), slow.ask('www.example.com', 2, true, '10.0.0.1')];
  await slow.clock.runFor(1_100);
  for (const answer of await Promise.all(both)) t.is(answer?.answer.length, 1);

  const mixed = forwarding(
    (sent) => {
      mixed.clock.after(1, () => void mixed.ask(nameIn(sent), 9, true, '10.0.0.1'));
      return 'silent';
    },
    () => found,
  );
  const answer = mixed.ask();
  await mixed.clock.runFor(5_000);
  t.is((await answer)?.answer.length, 1);
});
