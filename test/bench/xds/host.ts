// Starts the host that the suite `xds` measures.

import { freePorts } from '../../harness/free-ports.ts';
import { memoryDirectory } from '../../harness/rollcall.ts';
import { type Core, startRole } from '../roles.ts';
import type { Run } from '../suite.ts';

export interface XdsHost {
  readonly pid: number;
  readonly xdsPort: number;
  /** The proxy's HTTP port. */
  readonly httpPort: number;
}

export async function startXdsHost(run: Run, core: Core): Promise<XdsHost> {
  const [agentPort, xdsPort, httpPort] = (await freePorts(3)) as [number, number, number];
  const pid = await startRole(run, [
    ...[
      'host',
      core.endpoints,
      '--node=bench',
      '--advertise=127.0.0.1',
      `--data-dir=${memoryDirectory(run.cleanup)}/host`,
    ],
    ...[`--http-addr=127.0.0.1:${agentPort}`, `--xds-listen=127.0.0.1:${xdsPort}`, '--dns=false'],
    ...['--proxy-listen-addr=127.0.0.1:0', `--proxy-http-listen=127.0.0.1:${httpPort}`],
  ]);
  return { pid, xdsPort, httpPort };
}
