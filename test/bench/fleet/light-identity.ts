// What a light client does because it has joined. These requests cannot be replayed, so the product's
// own `HostIdentity` makes them, with a key of its own and without a disk.

import { setTimeout as pause } from 'node:timers/promises';
import { createSecureContext, type SecureContext } from 'node:tls';
import { isDue } from '../../../access/identity/host-machine.ts';
import { HostIdentity } from '../../../access/join/host-identity.ts';
import { digestOf } from '../../../access/trust/authority.ts';
import { exchange } from '../../../access/trust/join-exchange.ts';
import type { MachineDisk } from '../../../access/trust/machine-disk.ts';
import { newKey, pemOf } from '../../../access/trust/machine-files.ts';
import { clientOptions } from '../../../common/config/client-options.ts';
import { defaultValues } from '../../../common/config/load-options.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { protocolOptions } from '../../../common/tls/protocol.ts';
import type { Authority } from '../../../registry/records/access/join-records.ts';
import { environment } from './access.ts';
import { handshakeTurn } from './handshake-turns.ts';
import { type Identity, nodeName, serviceName } from './layout.ts';

/** A host waits this long before it looks at a new CA, and after a failure. */
const restMs = 1_000;
const attemptsMax = 100;
const defaults = { ...defaultValues(clientOptions), joinFile: '', dataDir: 'none' };

/** All clients of a process get the same record, so it is parsed once. */
let lastAuthority: { readonly text: string; readonly parsed: Authority } | undefined;

export class LightIdentity {
  readonly #host: HostIdentity;
  readonly #services: readonly string[];
  readonly #onProblem: (text: string) => void;
  #context: SecureContext | undefined;
  #authority: Authority | undefined;

  static async join(identity: Identity, token: string, onProblem: (text: string) => void): Promise<LightIdentity> {
    const values = { ...defaults, join: token };
    const options = {
      ...environment,
      exchange,
      disk: diskWith(pemOf(newKey())),
      values,
      node: nodeName(identity.host),
    };
    const host = await repeat('join', () => HostIdentity.open(options), onProblem);
    return new LightIdentity(host!, identity.own.map(serviceName), onProblem);
  }

  private constructor(host: HostIdentity, services: readonly string[], onProblem: (text: string) => void) {
    this.#host = host;
    this.#services = services;
    this.#onProblem = onProblem;
  }

  get secureContext(): SecureContext {
    const { certificate: cert, key, trusted: ca } = this.#host.state;
    this.#context ??= createSecureContext({ ...protocolOptions(), ca, cert, key });
    return this.#context;
  }

  askForRights(): Promise<unknown> {
    return repeat('rights', () => this.#host.askForRights(this.#services), this.#onProblem);
  }

  /** Renews at a random moment of the time that the changed authority names, once the cluster has room. */
  async authorityChanged(text: string, room: () => Promise<unknown>): Promise<void> {
    if (text !== lastAuthority?.text) lastAuthority = { text, parsed: JSON.parse(text) };
    const { parsed } = lastAuthority;
    this.#authority = parsed;
    await pause(restMs + Math.random() * parsed.spreadMs);
    const host = this.#host;
    const authority = { serial: parsed.serial, signer: digestOf(parsed.lineage[0]!), isNews: false };
    const sight = () => ({ authority, isShutOut: false, nowMs: Date.now() });
    for (let count = 0; count < attemptsMax; count++) {
      if (this.#authority !== parsed || !isDue(host.state, host.self, sight())) return;
      const isReport = host.state.reported !== host.state.signer;
      await repeat('renewal', () => this.#renew(isReport ? undefined : room), this.#onProblem);
      this.#context = undefined;
      await pause(count * restMs);
    }
  }

  async #renew(room: (() => Promise<unknown>) | undefined): Promise<void> {
    const endTurn = await handshakeTurn();
    await Promise.resolve(room?.())
      .then(() => this.#host.renew())
      .finally(endTurn);
  }
}

/** It keeps only the key, so that a repeated join is that of the same machine. */
function diskWith(key: string): MachineDisk {
  return {
    read: async (path) => (path.endsWith('key.pem') ? key : undefined),
    async write() {},
    async remove() {},
    use() {},
    home: async () => 'none',
  };
}

/** Resolves with undefined if all attempts fail. */
async function repeat<T>(
  what: string,
  ask: () => Promise<T>,
  onProblem: (text: string) => void,
): Promise<T | undefined> {
  for (let failures = 1; failures <= attemptsMax; failures++) {
    try {
      return await ask();
    } catch (error) {
      onProblem(`${what}: ${messageOf(error)}`);
      await pause(restMs * (1 + Math.random() * failures));
    }
  }
  return undefined;
}
