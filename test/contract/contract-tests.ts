// Creates a test for every case of the contract at one place, over each of its wires. The place is
// opened once per file and closed with it; cases run one after the other, because they share its
// store.

import test from 'ava';
import type { Scope } from '../harness/rollcall.ts';
import { testUnless } from '../harness/tools.ts';
import { contract } from './cases/all-cases.ts';
import { testHttpCases } from './http-tests.ts';
import { impossible, runCase } from './run-case.ts';
import type { Wire } from './wire.ts';

export interface Place {
  /** `a core node`, as used in titles. */
  readonly name: string;
  /** Opens it and returns its `host:port`. */
  readonly open: (scope: Scope) => Promise<string>;
  readonly wires: Readonly<Record<string, (address: string) => Wire>>;
  /** The server is etcd 3.4. */
  readonly older?: boolean;
  /** The JSON gateway is that of etcd 3.4. */
  readonly olderGateway?: boolean;
  /** The responding member is the leader, so cases that require it can run. */
  readonly leads: boolean;
}

/** A resource that is opened at most once, and closed after the file's last test. */
function shared<T>(open: (scope: Scope) => Promise<T>): { (): Promise<T>; close(): Promise<void> } {
  const ends: (() => void | Promise<void>)[] = [];
  let opening: Promise<T> | undefined;
  const get = (): Promise<T> => {
    opening ??= open({ teardown: (end) => void ends.push(end) });
    return opening;
  };
  const close = async (): Promise<void> => {
    for (const end of ends.splice(0).reverse()) await end();
  };
  return Object.assign(get, { close });
}

export function testContract({ name, open, wires, older = false, olderGateway = false, leads }: Place): void {
  const address = shared(open);
  const opened = Object.entries(wires).map(([wireName, make]) => ({
    wireName,
    get: shared(async (scope) => {
      const wire = make(await address());
      scope.teardown(() => wire.close());
      return wire;
    }),
  }));
  test.after.always(async () => {
    for (const { get } of opened) await get.close();
    await address.close();
  });
  testHttpCases(name, address, olderGateway);
  for (const [area, cases] of Object.entries(contract)) {
    for (const contractCase of cases) {
      if (contractCase.leaderOnly !== undefined && !leads) continue;
      const title = `${area}: ${contractCase.title} (${name}, over ${Object.keys(wires).join(', ')})`;
      const notPlayed = older && contractCase.notIn34 !== undefined ? `not played: ${contractCase.notIn34}` : undefined;
      // Ava fails a case that no wire plays, because it has no assertion.
      testUnless(notPlayed).serial(title, async (t) => {
        t.timeout(240_000);
        for (const { wireName, get } of opened) {
          const played = { wire: await get(), older };
          if (impossible(contractCase, played) !== undefined) continue;
          await t.notThrowsAsync(runCase(contractCase, played), `over ${wireName}`);
        }
      });
    }
  }
}
