// A light client and a real host go through the same phases, each behind a relay. The light client
// has other names, other services and other leases, so the member's answers only have the same size
// if the substitution is right.

import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import { Cleanup } from '../cleanup.ts';
import { rollcall } from '../products.ts';
import { reservePort } from './access.ts';
import { nodeName, separateIdentity } from './layout.ts';
import { LightClient } from './light-client.ts';
import { type Actor, type Phase, Rehearsal, recordedIdentity } from './rehearsal.ts';
import type { Traffic } from './relay.ts';
import { type Script, scriptOf } from './script.ts';

const tolerance = 0.05;
/** Long enough for the calls that a host makes once a minute. */
const idleMs = 60_000;
const identity = separateIdentity(80_000);

function lightActor(script: Script, port: number, cleanup: Cleanup): Actor {
  let ready: () => void;
  const client = new LightClient(identity, {
    script,
    hosts: 1,
    ports: [port],
    secureContext: undefined,
    onReady: () => ready(),
    onLeaseLost() {},
    onProblem() {},
    onCommon() {},
  });
  cleanup.teardown(() => client.close());
  return {
    start: () =>
      new Promise((resolve) => {
        ready = resolve;
        client.start();
      }),
    async idle(forMs) {
      client.startIdle(0);
      await pause(forMs);
      client.stopIdle();
    },
    setHealth: (slot, isPassing) => client.setHealth(slot, isPassing),
  };
}

function figures({ requests, sentBytes, receivedBytes }: Traffic): Record<string, number> {
  return { calls: requests.length, 'bytes sent': sentBytes, 'bytes received': receivedBytes };
}

test('calls and bytes of a light client and a real host agree within 5 % in each phase', async (t) => {
  t.timeout(10 * idleMs);
  const cleanup = new Cleanup();
  t.teardown(() => cleanup.run());
  const options = { product: rollcall, hasUsers: false, port: await reservePort(cleanup), idleMs };

  const first = new Cleanup();
  cleanup.teardown(() => first.run());
  const real = await (await Rehearsal.start(options, first)).record(first);
  await first.run();
  const rehearsal = await Rehearsal.start(options, cleanup);
  const relayPort = Number(new URL(rehearsal.access.endpoints[0]!).port);
  const light = await rehearsal.lead(identity, lightActor(scriptOf(real), relayPort, cleanup));

  const rows = (Object.keys(real) as Phase[]).flatMap((phase) =>
    Object.entries(figures(real[phase])).map(([what, ofReal]) => {
      const ofLight = figures(light[phase])[what]!;
      const agrees = ofReal > 0 && Math.abs(ofLight - ofReal) <= tolerance * ofReal;
      return { text: `${phase}, ${what}: real ${ofReal}, light ${ofLight}`, agrees };
    }),
  );
  for (const { text } of rows) t.log(text);
  t.deepEqual(
    rows.filter(({ agrees }) => !agrees),
    [],
  );
  const recordedNode = nodeName(recordedIdentity.host);
  t.false(Object.values(light).some(({ requests }) => requests.some(({ body }) => body.includes(recordedNode))));
});
