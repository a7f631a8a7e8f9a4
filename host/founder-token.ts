// The first start of the host on the machine that founds a cluster: it waits for the token that the core
// node writes for it (server/join/own-host.ts).

import { hostStateSchema } from '../access/identity/host-machine.ts';
import type { JoinEnvironment } from '../access/trust/join-exchange.ts';
import { readTokenText } from '../access/trust/join-options.ts';
import { MachineFiles } from '../access/trust/machine-files.ts';
import { clientOptions } from '../common/config/client-options.ts';
import { messageOf } from '../common/runtime/error-text.ts';
import { StartError } from '../common/runtime/role.ts';
import { sleep } from '../common/runtime/wait.ts';
import type { HostValues } from './options.ts';

/** Less than systemd waits for a start. */
const patienceMs = 60_000;
const lookEveryMs = 200;

/** The same values, unless the host needs that token. Rejects with a StartError if none appears. */
export async function withFounderToken(values: HostValues, environment: JoinEnvironment): Promise<HostValues> {
  const { dataDir, discoverySrv, endpoints, init, join, joinFile, ownHostToken: path } = values;
  // With --init on existing data, the host goes on with the settings that it has.
  const hasCluster = join + joinFile + discoverySrv !== '' || endpoints.join() !== clientOptions.endpoints.default;
  if (!init || path === '' || hasCluster) return values;
  if (dataDir !== '' && (await new MachineFiles(dataDir, 'host', hostStateSchema, environment).state()) !== undefined)
    return values;
  const { clock, log } = environment;
  const endMs = clock.monotonicMs() + patienceMs;
  for (let looks = 0; ; looks++) {
    try {
      return { ...values, join: readTokenText(path) };
    } catch (error) {
      if (looks === 0) log.info('waiting for the core node of this machine to found the cluster', { token: path });
      if (clock.monotonicMs() >= endMs) {
        throw new StartError(
          `--init: the core node of this machine has no token for this host (${messageOf(error)}). It offers one ` +
            'for an hour after it has founded the cluster. Start rollcall-server, or put a token of ' +
            '"rollcall join-token create" into ROLLCALL_HOST_JOIN',
        );
      }
    }
    await sleep(clock, lookEveryMs);
  }
}
