// Accepts the certificate of a joined host only while its name belongs to its key, and closes its
// connections when that ends. Its user alone would not do: a successor has one with the same name.

import type { Duplex } from 'node:stream';
import { keyDigest } from '../../common/join/authority.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';
import type { CertificateObjection } from '../../common/tls/server-tls.ts';
import { agentUser } from '../../registry/etcd-roles/wanted-access.ts';
import { type HostRecord, hostRecordKey } from '../../registry/model/join-records.ts';
import { joinedHostMark } from './host-admission.ts';
import type { JoinStore } from './join-store.ts';

export class HostConnections {
  /** Undefined until the node is open; nobody connects before. */
  store: JoinStore | undefined;
  /** By node: the digest of the key of each connection. */
  readonly #open = new Map<string, Map<Duplex, string>>();

  /** Why the certificate is refused, in a sentence about it. */
  readonly objection: CertificateObjection = (certificate, _address, socket) => {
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

  /** The record of this node has changed; undefined if it is gone. */
  changed(node: string, record: HostRecord | undefined): void {
    for (const [socket, key] of this.#open.get(node) ?? []) if (key !== record?.key) socket.destroy();
  }

  nodes(): string[] {
    return [...this.#open.keys()];
  }

  #track(node: string, socket: Duplex, key: string): void {
    const sockets = this.#open.get(node) ?? new Map<Duplex, string>();
    this.#open.set(node, sockets.set(socket, key));
    socket.once('close', () => {
      sockets.delete(socket);
      if (sockets.size === 0) this.#open.delete(node);
    });
  }

  /** This member may not have heard of a host that has just joined at another. */
  async #isRecorded(node: string, key: string): Promise<boolean> {
    for (const from of ['local', 'cluster'] as const) {
      if ((await this.store!.read<HostRecord>(hostRecordKey(node), from)).record?.key === key) return true;
    }
    return false;
  }
}
