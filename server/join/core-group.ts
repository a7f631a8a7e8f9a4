// --core-nodes: decides whether a node without data founds the cluster or joins it, where all core
// nodes have the same settings. Silence proves nothing, because a node that is off may have data. So
// the first one founds only when every other one says that it has none.

import { createPublicKey, type KeyObject } from 'node:crypto';
import { signed, signerOf, trustedPem } from '../../access/trust/authority.ts';
import { claimsOf } from '../../access/trust/join-client.ts';
import type { JoinEnvironment } from '../../access/trust/join-exchange.ts';
import { joinPaths } from '../../access/trust/join-routes.ts';
import type { JoinToken } from '../../access/trust/join-token.ts';
import { pemOf } from '../../access/trust/machine-files.ts';
import { sleep } from '../../common/runtime/wait.ts';
import type { ListenUrl } from '../options/tls-config.ts';
import type { GivenAuthority } from './first-secrets.ts';
import { type WaitingCertificate, whileWaiting } from './waiting-port.ts';

const askEveryMs = 500;
const connectMs = 3_000;

export interface CoreGroup extends JoinEnvironment {
  /** `host:port` of the other nodes of --core-nodes. */
  readonly others: readonly string[];
  readonly isFirst: boolean;
  readonly address: string;
  readonly listenClients: readonly ListenUrl[];
  /** The token for core nodes and the CA, both of --init-dir. */
  readonly token: JoinToken;
  readonly own: GivenAuthority;
}

/** Whether a server at one of the token's addresses has its CA. */
export async function isRunning(token: JoinToken, environment: JoinEnvironment): Promise<boolean> {
  const answers = await Promise.allSettled(
    token.endpoints.map((endpoint) => claimsOf({ endpoint }, [token.authority], environment)),
  );
  return answers.some(({ status }) => status === 'fulfilled');
}

/** Waits for as long as it takes. */
export function awaitGroup(group: CoreGroup, key: KeyObject): Promise<'found' | 'join'> {
  const { clock, isFirst, log, others, token } = group;
  return whileWaiting(group.listenClients, certificateOf(group, key), async () => {
    let logged = '';
    for (;;) {
      if (await isRunning(token, group)) return 'join';
      const answers = isFirst ? await Promise.all(others.map((endpoint) => isWaiting(endpoint, group, key))) : [];
      const silent = others.filter((_, i) => answers[i] === false);
      if (isFirst && silent.length === 0) return 'found';
      const line = isFirst
        ? `this node has no data; it founds no cluster while these may have one: ${silent.join(', ')}`
        : 'this node has no data; it waits until another core node runs';
      if (line !== logged) log.info(line);
      logged = line;
      await sleep(clock, askEveryMs);
    }
  });
}

function isWaiting(endpoint: string, { exchange, own }: CoreGroup, key: KeyObject): Promise<boolean> {
  const post = { body: {}, trusted: trustedPem(own.authority), key };
  return exchange({ endpoint, path: joinPaths.waiting, connectMs, post }).then(
    ({ status }) => status === 200,
    () => false,
  );
}

/** It opens no port of a member: it is not for clients, and names no user. */
function certificateOf({ address, own, clock }: CoreGroup, key: KeyObject): WaitingCertificate {
  const nowMs = clock.wallMs();
  const signer = signerOf(own.authority, own.keys)!;
  const subject = { commonName: 'waiting', publicKey: createPublicKey(key), names: [address] };
  return {
    cert: signed({ ...subject, usages: ['server'] }, signer, { lifeMs: own.authority.certificateLifeMs, nowMs }),
    key: pemOf(key),
  };
}
