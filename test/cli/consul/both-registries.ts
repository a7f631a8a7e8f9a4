// A real Consul and a core node, with the modes of `sync consul` and the records of a bridge.

import type { ExecutionContext } from 'ava';
import { registeredRecords } from '../../../agent/external/registered-records.ts';
import { runConsulMode } from '../../../cli/consul-modes.ts';
import { formatInstance, type Instance } from '../../../registry/records/instances/instance.ts';
import { instanceSlot } from '../../../registry/records/layouts/instance-slot.ts';
import { instanceKey } from '../../../registry/records/layouts/key-layout.ts';
import { startRealConsul } from '../../harness/real-consul.ts';
import { startCoreNode } from '../core-node.ts';
import { recordedEnvironment, runToEnd, type VerbResult } from '../verb-run.ts';

export async function startBoth(t: ExecutionContext, { acls = false } = {}) {
  const [consul, endpoint] = await Promise.all([startRealConsul(t, { acls }), startCoreNode(t)]);
  const rollcall = async (...args: readonly string[]): Promise<string> => {
    const { stdout, stderr } = await runToEnd([...args, '--endpoints', endpoint]);
    return `${stdout}${stderr}`.trim();
  };
  const shared = ['--endpoints', endpoint, '--consul-addr', consul.url, '--export'];
  const token = acls ? ['--consul-token-file', consul.tokenFile(consul.rootToken)] : [];
  return {
    consul,
    endpoint,
    rollcall,
    async mode(...args: readonly string[]): Promise<VerbResult> {
      const { complaints, environment, written } = recordedEnvironment();
      const exitCode = await runConsulMode([...shared, ...token, ...args], environment, registeredRecords);
      return { exitCode, stdout: written(), stderr: complaints() };
    },
    tokenFlags: async (rules: string) => ['--consul-token-file', consul.tokenFile(await consul.tokenWith(rules))],
    /** Resolves with its id, in hexadecimal. */
    grant: async (): Promise<string> => (await rollcall('lease', 'grant', '600')).split(' ')[1]!,
    async putInstance(fields: Partial<Instance> & Pick<Instance, 'node' | 'service'>, lease = '0'): Promise<void> {
      const place = { id: fields.service, address: '127.0.0.1', port: 80, ...fields };
      const rest = {
        protocol: 'tcp',
        tags: [],
        meta: {},
        weight: 1,
        priority: 0,
        status: 'passing',
        checks: [],
      } as const;
      const slot = instanceSlot(place);
      await rollcall(
        'put',
        '--lease',
        lease,
        instanceKey(place.service, slot),
        formatInstance({ ...rest, ...place, slot }),
      );
    },
  };
}
