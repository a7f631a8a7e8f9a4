// Direct clients: the cost of a call from Go beside two relays, and what many xDS clients cost their host.
// The folder xds/ has the measurements. Each has a core node and a host of its own.

import { missingGrpcClient } from '../../proxy/xds/grpc-clients.ts';
import { commandOf } from '../../proxy/xds/programs.ts';
import { Cleanup } from '../cleanup.ts';
import { missingOf } from '../products.ts';
import type { Run, Suite } from '../suite.ts';
import { measureCalls } from '../xds/call-cost.ts';
import { measureMemory, measureSplit } from '../xds/many-clients.ts';
import { xdsTables } from '../xds/tables.ts';

export const xds: Suite = {
  name: 'xds',
  title: 'gRPC programs that get their instances by xDS',
  ceiling: false,
  isAlone: true,
  onlyWhenNamed: true,
  limitMs: 300_000,
  tables: xdsTables,
  tools: ['haproxy'],
  missing: () => missingOf('haproxy') ?? missingGrpcClient('go'),
  prepare: () => commandOf('go'),
  async run(run: Run): Promise<void> {
    for (const measure of [measureCalls, measureSplit, measureMemory]) {
      const cleanup = new Cleanup();
      run.cleanup.teardown(() => cleanup.run());
      await measure({ ...run, cleanup });
      await cleanup.run();
    }
  },
};
