// Keeps the page connected: reads the stream, notices when it falls silent, and connects again.

import { batch } from '@preact/signals';
import { type Hello, pulseMs, type Update } from '../../messages.ts';
import type { Connection } from '../model/headline.ts';
import { emptyOverview, withUpdate } from '../model/overview.ts';
import { readEvents, type StreamEvent } from './event-stream.ts';
import { greet } from './person.ts';
import { ask, credentials, Declined, problemText, Refused } from './server.ts';
import { connection, hasUsers, hello, isConnected, isCurrent, isLoaded, nowMs, overview } from './state.ts';
import { mayStream, rested } from './tabs.ts';
import { userFirst } from './user-first.ts';

/** After this many missing pulses, the connection is lost. A busy server may skip one. */
const pulsesMissedMax = 3;
/** Before the first one, the server has to be reached. */
const pulsesToConnect = 8;
/** Only the age of old data is shown in seconds, so usually the time need not advance faster. */
const clockStepMs = 10_000;
const retryMinMs = 500;
const retryMaxMs = 5_000;

/** An update is shown after this time, even if the user types or moves the pointer all the time. */
const showWithinMs = 1_500;

/** An empty registry replaces a list only after this time: its only host may be restarting, as in `rollcall dev`. */
const emptyForMs = 3_000;

/** How much the clock of the server is ahead of the browser's. */
let aheadMs = 0;
let attempt: AbortController | undefined;

export function follow(): void {
  setInterval(() => {
    const now = Date.now() + aheadMs;
    if (!isCurrent.value || now - nowMs.value >= clockStepMs) nowMs.value = now;
  }, 1_000);
  nowMs.value = Date.now();
  void keepConnected();
}

/** Tries at once, for example with a new token. */
export function connectAgain(): void {
  attempt?.abort();
  dropUpdates();
  void keepConnected();
}

async function keepConnected(): Promise<void> {
  const own = new AbortController();
  attempt = own;
  for (let pauseMs = retryMinMs; !own.signal.aborted; pauseMs = Math.min(2 * pauseMs, retryMaxMs)) {
    let problem = 'the connection was closed';
    let isAnswered = false;
    try {
      const isResting = await readUpdates(own, () => {
        pauseMs = retryMinMs / 2;
      });
      if (isResting) {
        await rested();
        continue;
      }
    } catch (error) {
      if (own.signal.aborted) return;
      problem = problemText(error);
      isAnswered = error instanceof Declined;
      if (error instanceof Refused) {
        hasUsers.value = error.hasUsers;
        changeConnection('refused', problem);
        return;
      }
    }
    if (own.signal.aborted) return;
    changeConnection('lost', problem, isAnswered);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** Resolves with whether this tab has left the connection to others. */
async function readUpdates(own: AbortController, onHello: () => void): Promise<boolean> {
  const one = new AbortController();
  own.signal.addEventListener('abort', () => one.abort(), { signal: one.signal });
  let heardMs = Date.now();
  let pulsesLeft = pulsesToConnect;
  let isResting = false;
  // Counted, not timed: a page that was busy or asleep must first read what has arrived.
  const silence = setInterval(() => {
    if (--pulsesLeft > 0) return;
    silentSinceMs = heardMs;
    one.abort();
  }, pulseMs);
  try {
    const used = credentials();
    const response = await ask('data/stream', { signal: one.signal });
    const take = ({ name, data }: StreamEvent): void => {
      if (name === 'hello') {
        greet(JSON.parse(data) as Hello, used);
        onHello();
      } else if (name === 'refused') {
        throw new Refused((JSON.parse(data) as { message: string }).message, hello.value?.role === 'server');
      } else if (name === 'update') keep(JSON.parse(data) as Update);
    };
    await readEvents(response.body!, take, () => {
      heardMs = Date.now();
      pulsesLeft = pulsesMissedMax;
      isResting = !mayStream() && received.latest !== undefined && overview.value === received;
      if (isResting) one.abort();
    });
  } catch (error) {
    if (!isResting) throw error;
  } finally {
    clearInterval(silence);
    one.abort();
    if (attempt === own) dropUpdates();
  }
  return isResting;
}

/** When the server fell silent, if that is why the connection was given up. */
let silentSinceMs: number | undefined;

/** The updates that are not shown yet. Each builds on the one before. */
let waiting: Update[] = [];
/** The sum of the others. */
let received = emptyOverview;
/** Set while that has no service, although the page shows some. */
let doubt: { isOver: boolean } | undefined;

function keep(update: Update): void {
  aheadMs = update.at - Date.now();
  if (waiting.push(update) === 1) userFirst(show, showWithinMs);
}

/** The next connection begins with everything. */
function dropUpdates(): void {
  [waiting, received, doubt] = [[], emptyOverview, undefined];
}

function newDoubt(): typeof doubt {
  const own = { isOver: false };
  setTimeout(() => {
    own.isOver = true;
    show();
  }, emptyForMs);
  return own;
}

function show(): void {
  received = waiting.splice(0).reduce(withUpdate, received);
  const last = received.latest;
  if (last === undefined) return;
  const isLoading = last.freshness === 'loading';
  const isEmptied = !isLoading && received.services.size === 0 && overview.value.services.size > 0;
  doubt = isEmptied ? (doubt ?? newDoubt()) : undefined;
  // A server that has just started knows less than the page.
  if (doubt?.isOver === false || (isLoading && isLoaded.value)) {
    if (isLoading || !isConnected.value) changeConnection('rereading', last.problem ?? '');
    return;
  }
  batch(() => {
    if (Math.abs(nowMs.value - last.at) > clockStepMs) nowMs.value = last.at;
    overview.value = received;
    changeConnection('live', '');
  });
}

function changeConnection(state: Connection['state'], problem: string, isAnswered = false): void {
  if (connection.value.state === state && connection.value.problem === problem) return;
  // A connection that cannot be restored has been lost since the first failure.
  const isSame = connection.value.state === state;
  const sinceMs = isSame ? connection.value.sinceMs : (silentSinceMs ?? Date.now()) + aheadMs;
  // The sentence says for how long, and the clock may have stood still for a while.
  if (state !== 'live') nowMs.value = Date.now() + aheadMs;
  connection.value = { state, problem, sinceMs, isAnswered };
  silentSinceMs = undefined;
}
