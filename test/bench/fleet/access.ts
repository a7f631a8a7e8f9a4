// How hosts and the benchmark itself reach a cluster: its endpoints, its CA and its user. Unless they join,
// all hosts share one user, whose role may read and write every key.

import { type AddressInfo, createServer } from 'node:net';
import type { ClusterClient } from '../../../common/client/cluster-client.ts';
import { createRoleClient } from '../../../common/client/role-client.ts';
import { clientOptions } from '../../../common/config/client-options.ts';
import { defaultValues } from '../../../common/config/load-options.ts';
import { silentLogger } from '../../../common/log.ts';
import { realClock } from '../../../common/runtime/real-clock.ts';
import { systemRandom } from '../../../common/runtime/system-random.ts';
import type { CertificateFiles } from '../../harness/certificates.ts';
import { nextEvent } from '../../harness/next-event.ts';
import type { Cleanup } from '../cleanup.ts';

export const user = 'host';
export const password = 'bench';
export const environment = { clock: realClock, random: systemRandom, log: silentLogger };

export interface Access {
  /** URLs on 127.0.0.1. */
  readonly endpoints: readonly string[];
  /** The file with the CA of `https` endpoints. */
  readonly cacert?: string | undefined;
  readonly hasUsers: boolean;
  /** For a founded cluster. `files` is the directory with the certificates of its founder. */
  readonly joined?: { readonly token: string; readonly files: string; readonly root: CertificateFiles };
}

/** Creates the users and enables authentication through a member's JSON gateway. */
export async function enableUsers(endpoint: string): Promise<void> {
  const post = async (path: string, body: object): Promise<void> => {
    const response = await fetch(`${endpoint}/v3/auth/${path}`, { method: 'POST', body: JSON.stringify(body) });
    if (!response.ok) throw new Error(`auth/${path}: ${await response.text()}`);
  };
  for (const name of ['root', user]) {
    await post('user/add', { name, password });
    await post('role/add', { name });
    await post('user/grant', { user: name, role: name });
  }
  const zero = Buffer.of(0).toString('base64');
  await post('role/grant', { name: user, perm: { permType: 'READWRITE', key: zero, range_end: zero } });
  await post('enable', {});
}

/** The product's client, which moves to another member by itself. */
export function openCluster({ endpoints, cacert = '', hasUsers, joined }: Access, cleanup: Cleanup): ClusterClient {
  const values = {
    ...defaultValues(clientOptions),
    endpoints,
    cacert,
    ...joined?.root,
    ...(hasUsers ? { user, password } : {}),
  };
  const client = createRoleClient(values, environment, { follow: false });
  cleanup.teardown(() => client.close());
  return client;
}

/** A port for all instances, which no other program can take while the keeper may probe it. */
export async function reservePort(cleanup: Cleanup): Promise<number> {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  cleanup.teardown(() => server.close());
  await nextEvent(server, 'listening');
  return (server.address() as AddressInfo).port;
}
