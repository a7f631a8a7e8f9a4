import test from 'ava';
import { nextStep } from '../../../proxy/attempts/next-step.ts';

const fresh = { isAnswered: false, openAttempts: 0, attemptCount: 0, deliveries: 0, isPaid: false };
const broken = { kind: 'broken', cause: 'reset' };
const delivered = { attemptCount: 1, deliveries: 1, failure: broken };
const open = { attemptCount: 1, openAttempts: 1 };
const [final, provisional] = [false, true].map((isProvisional) => ({ denial: { cause: 'no', isProvisional } }));

const begun = { kind: 'begun' };
const slow = { kind: 'slow', limitMs: 2_000 };
const late = { kind: 'late', isHedgeDue: true, frozenMs: 0, hasRoom: true };
const frozen = (frozenMs, facts = {}) => ({ ...late, isHedgeDue: false, frozenMs, ...facts });
const timeout = (timeout, isDue = true) => ({ kind: 'timeout', timeout, limitMs: 5_000, isDue });
const none = { kind: 'no candidate', cause: '' };
const full = (attention, waitedMs, isCrowded = false) => ({
  kind: 'begun',
  noRoom: { attention, cause: '', isCrowded, waitedMs, queueMs: 5_000 },
});
const missed = (loss) => ({ kind: 'lost', loss, wasDelivered: false, wasHeard: false, cause: loss });
const lost = (loss, wasHeard = false) => ({ ...missed(loss), wasDelivered: true, wasHeard });

const [get, put, post, upload] = ['safe', 'idempotent', 'unprocessed', 'never'].map((repeat) => ({
  repeat,
  isRequest: true,
}));
const tcp = { repeat: 'unprocessed' };

const table = [
  ['new work', begun, post, {}, 'connect: untried'],
  ['new work whose body is too long to repeat', begun, upload, {}, 'connect: untried'],
  ['new work after 32 denied attempts', begun, get, { attemptCount: 32, ...final }, 'give up: denied'],

  ['a request without room', full('waits', 0), get, {}, 'give up: full'],
  ['a connection without room', full('may close', 0), tcp, {}, 'wait: room, 5000 ms'],
  ['a POST whose client may close', full('may close', 0), post, {}, 'wait: room, 5000 ms'],
  ['a connection that has waited', full('may close', 5_000), tcp, {}, 'give up: full'],
  ['a connection at a long queue', full('may close', 0, true), tcp, {}, 'wait: room, 500 ms'],
  ['that connection, after its wait', full('may close', 500, true), tcp, {}, 'give up: full'],
  ['that connection, if its client has sent and closed', full('has closed', 500, true), tcp, {}, 'wait: room, 4500 ms'],
  ['the end of that wait', full('has closed', 5_000), tcp, {}, 'give up: full'],

  ['a refused connection', missed('refused'), post, { attemptCount: 1 }, 'connect: untried slow'],
  ['a denied attempt', missed('denied'), post, { attemptCount: 1, ...final }, 'connect: untried slow'],
  ['a refusal after the body is gone', missed('refused'), upload, { attemptCount: 1 }, 'give up: no instance'],
  ['the 32nd refusal', missed('refused'), get, { attemptCount: 32 }, 'give up: no instance'],
  ['a declined request', missed('declined'), post, { attemptCount: 1 }, 'connect: equal same untried slow'],
  ['a refusal of the retry', missed('refused'), get, { ...delivered, isPaid: true }, 'retry: untried slow'],

  ['a broken GET', lost('broken'), get, delivered, 'retry: untried slow, charged'],
  ['a broken PUT', lost('broken'), put, delivered, 'retry: untried slow, charged'],
  ['a broken POST', lost('broken'), post, delivered, 'give up: broken'],
  ['a PUT that breaks after a first byte', lost('broken', true), put, delivered, 'give up: broken'],
  ['a GET that times out', lost('timeout'), get, delivered, 'retry: untried slow, charged'],
  ['a PUT that times out', lost('timeout'), put, delivered, 'give up: broken'],
  ['a GET on a closed idle connection', lost('stale'), get, delivered, 'retry: equal same untried slow'],
  ['a POST on a closed idle connection', lost('stale'), post, delivered, 'give up: broken'],
  ['a response that breaks', lost('broken', true), get, { ...delivered, isAnswered: true }, 'give up: broken'],
  ['a second delivery that breaks', lost('broken'), get, { ...delivered, deliveries: 2 }, 'give up: broken'],
  ['the loss of one of two attempts', lost('broken'), get, { ...delivered, openAttempts: 1 }, 'wait: attempt'],

  ['a slow handshake', slow, post, open, 'connect: untried, instead'],
  ['a slow handshake of the retry', slow, get, { ...delivered, ...open, isPaid: true }, 'retry: untried, instead'],
  ['a slow handshake after the body is gone', slow, upload, open, 'wait: attempt'],
  ['a slow handshake of the last candidate', { ...slow, isLast: true }, get, open, 'end: timeout'],
  ['a slow handshake with an instance that is down', { ...slow, isDown: true }, get, open, 'end: timeout'],
  ['a slow handshake of a hedge', slow, get, { attemptCount: 2, openAttempts: 2 }, 'end: timeout'],

  ['no response', timeout('response'), post, open, 'end: timeout'],
  ['a frozen instance', timeout('frozen'), tcp, open, 'end: timeout'],
  ['a dead machine', timeout('dead'), tcp, open, 'end: timeout'],
  ['an idle connection', timeout('idle', false), tcp, open, 'give up: idle'],
  ['a GET at an instance that no longer matches', timeout('unmatched'), get, open, 'end: stale'],
  ['its response', timeout('unmatched', false), get, open, 'give up: broken'],
  ['a POST at such an instance', timeout('unmatched'), post, open, 'give up: broken'],

  ['a GET at an instance that has just frozen', frozen(5_000), get, open, 'wait: attempt'],
  ['that GET after a minute', frozen(60_000), get, open, 'hedge: sound, charged'],
  ['that GET after its hedge has failed', frozen(60_000, { hasFailedHedge: true }), get, open, 'end: timeout'],
  [
    'a GET at a frozen instance that is down',
    frozen(5_000, { isDown: true }),
    get,
    open,
    'hedge: sound, charged, instead',
  ],
  ['a POST at such an instance', frozen(5_000, { isDown: true }), post, open, 'wait: attempt'],

  ['a late GET', late, get, open, 'hedge: sound, charged'],
  ['a late PUT', late, put, open, 'wait: attempt'],
  ['a late GET without room', { ...late, hasRoom: false }, get, open, 'wait: attempt'],
  ['a late GET that is hedged', late, get, { attemptCount: 2, openAttempts: 2 }, 'wait: attempt'],
  ['a late retry', late, get, { ...delivered, ...open }, 'wait: attempt'],

  ['no instance', none, get, {}, 'give up: no instance'],
  ['no instance for a hedge', none, get, open, 'wait: attempt'],
  ['no instance for a retry', none, get, { ...delivered, ...final }, 'give up: broken'],
  ['no descriptors', none, get, { failure: { kind: 'full', cause: 'EMFILE' } }, 'give up: full'],
  ['only denied instances', none, get, final, 'give up: denied'],
  ['a container that is not reported yet', none, tcp, provisional, 'wait: container'],
  ['that container, after the body is gone', none, upload, provisional, 'give up: denied'],
];

function textOf(step) {
  if (step.kind === 'give up') return `give up: ${step.failure.kind}`;
  if (step.kind === 'wait') return `wait: ${step.for}${step.ms ? `, ${step.ms} ms` : ''}`;
  if (step.kind === 'end') return `end: ${step.loss}`;
  return `${step.kind}: ${step.among.join(' ')}${step.isCharged ? ', charged' : ''}${step.replaces ? ', instead' : ''}`;
}

test('the next step follows from the event, the kind of work and its progress', (t) => {
  for (const [title, event, work, progress, expected] of table) {
    t.is(textOf(nextStep(event, work, { ...fresh, ...progress })), expected, title);
  }
});
