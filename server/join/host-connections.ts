// Accepts the certificate of a joined host only while its name belongs to its key, and closes its
// connections when that ends. Its user alone would not do: a successor has one with the same name.

import type { X509Certificate } from 'node:crypto';
import { keyDigest } from '../../common/join/authority.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';
import { agentUser } from '../../registry/etcd-roles/wanted-access.ts';
import type { KnownRecords } from '../../registry/identity/known-records.ts';
import type { JoinStore } from '../../registry/join/join-store.ts';
import { type HostRecord, hostRecordKey } from '../../registry/model/join-records.ts';
import { hostsPrefix } from '../../registry/model/key-kinds.ts';

/** The organization in the certificates that count only while their key is recorded. */
export const joinedHostMark = 'rollcall joined host';

interface Connection {
  destroy(): void;
  once(event: 'close', listener: () => void): void;
}

export class HostConnections {
  /** Undefined until the node is open; nobody connects before. */
  store: JoinStore | undefined;
  /** By node: the digest of the key of each connection. */
  readonly #open = new Map<string, Map<Connection, string>>();

  /** Why the certificate is refused, in a sentence about it. */
  readonly objection = (
    certificate: X509Certificate,
    _address: string,
    socket: Connection,
  ): Promise<string | undefined> | undefined => {
    if (!certificate.subject.split('\n').includes(`O=${joinedHostMark}`)) return undefined;
    const node = (commonNameOf(certificate) ?? '').slice(agentUser('').length);
    const key = keyDigest(certificate.publicKey);
    // First, so that a removal during the read is not missed.
    this.#track(node, socket, key);
    return this.#isRecorded(node, key).then(
      (isRecorded) => (isRecorded ? undefined : `its host "${node}" was removed, or another machine has that name now`),
      (error: unknown) => `it cannot be checked now: ${messageOf(error)}`,
    );
  };

  /** The records with these keys have changed; undefined if any may have. */
  changed({ hosts }: KnownRecords, keys: readonly string[] | undefined): void {
    const nodes =
      keys?.flatMap((key) => (key.startsWith(hostsPrefix) ? key.slice(hostsPrefix.length) : [])) ?? this.#open.keys();
    for (const node of nodes) {
      for (const [socket, key] of this.#open.get(node) ?? [])
        if (key !== connectingKey(hosts.get(node))) socket.destroy();
    }
  }

  #track(node: string, socket: Connection, key: string): void {
    const sockets = this.#open.get(node) ?? new Map<Connection, string>();
    this.#open.set(node, sockets.set(socket, key));
    socket.once('close', () => {
      sockets.delete(socket);
      if (sockets.size === 0) this.#open.delete(node);
    });
  }

  /** This member may not have heard of a host that has just joined at another. */
  async #isRecorded(node: string, key: string): Promise<boolean> {
    for (const from of ['local', 'cluster'] as const) {
      if (connectingKey((await this.store!.read([hostRecordKey(node)], from)).hosts.get(node)) === key) return true;
    }
    return false;
  }
}

function connectingKey(host: HostRecord | undefined): string | undefined {
  return host?.delegate ?? host?.key;
}
