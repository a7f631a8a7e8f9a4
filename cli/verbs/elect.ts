// `elect NAME PROPOSAL`: takes part in an election and leads until it receives a signal; `elect -l
// NAME` shows the leaders.

import { askCluster } from '../cluster-call.ts';
import { showHolder } from '../concurrency/contender.ts';
import { campaign, observeLeaders } from '../concurrency/election.ts';
import { openLeaseSession, sessionTtlSeconds } from '../concurrency/lease-session.ts';
import { badArgs, ExitError, exitCodes, orExit } from '../exit-error.ts';
import { bytesOf } from '../format/byte-text.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag } from '../verb.ts';

export const elect = defineVerb({
  name: 'elect',
  usage: '[flags] NAME [PROPOSAL]',
  summary: 'takes part in a leader election, or watches one',
  details: [
    'Prints its key and PROPOSAL when it becomes the leader, and leads until interrupted. With -l, it prints each leader.',
  ].join('\n'),
  options: {
    listen: { ...flag('show the leaders without taking part'), short: 'l' },
  },
  async run({ args, values, session }) {
    const [name, proposal, ...more] = args;
    if (name === undefined || more.length > 0) {
      throw badArgs('elect takes one election name argument and an optional proposal argument');
    }
    if (proposal === undefined) {
      if (!values.listen) throw badArgs('no proposal argument but -l not set');
      return await observe(session, bytesOf(name));
    }
    if (values.listen) throw badArgs('proposal given but -l is set');
    return await lead(session, { name: bytesOf(name), proposal: bytesOf(proposal) });
  },
});

async function lead(
  session: Session,
  { name, proposal }: { readonly name: Buffer; readonly proposal: Buffer },
): Promise<number> {
  const stay = await orExit(
    openLeaseSession(session, { ttlSeconds: sessionTtlSeconds, lostMessage: 'elect: session expired' }),
  );
  try {
    const { lease, signal } = stay;
    const leadership = await orExit(campaign(session, { name, proposal, lease, signal }));
    const response = await askCluster(session, 'range', { key: leadership.key });
    showHolder(session, response);
    stay.dependOn(leadership.key, response.header?.revision ?? 0);
    if ((await stay.over) === 'lost') throw stay.lostError;
    await orExit(leadership.resign());
    return 0;
  } finally {
    await stay.close();
  }
}

async function observe(session: Session, name: Buffer): Promise<number> {
  const stop = new AbortController();
  session.onInterrupt(() => stop.abort());
  try {
    return await observeLeaders(session, { name, signal: stop.signal }, (response) => showHolder(session, response));
  } catch (error) {
    if (stop.signal.aborted) return 0;
    throw new ExitError(exitCodes.error, 'elect: observer lost', { cause: error });
  }
}
