// Accepts the certificate of a joined host only while its name belongs to its key, and closes its
// connections when that ends. Its user alone would not do: a successor has one with the same name.

import type { X509Certificate } from 'node:crypto';
import { agentUser } from '../../access/etcd-roles/wanted-access.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { loginMark } from '../../access/sign-on/login-user.ts';
import { keyDigest } from '../../access/trust/authority.ts';
import type { FollowedKeys } from '../../common/client/watch/follow-keys.ts';
import type { Mirror } from '../../common/client/watch/mirror.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import { type HostRecord, hostRecords } from '../../registry/records/access/join-records.ts';
import { HandMadeUses } from './hand-made-uses.ts';
import { type Connection, LoginConnections } from './login-connections.ts';

/** The organization in the certificates that count only while their key is recorded. */
export const joinedHostMark = 'rollcall joined host';

export class HostConnections {
  /** Undefined until the node is open; nobody connects before. */
  store: JoinStore | undefined;
  readonly handMade = new HandMadeUses();
  readonly logins = new LoginConnections();
  /** By node: the digest of the key of each connection. */
  readonly #open = new Map<string, Map<Connection, string>>();

  /** Why the certificate is refused, in a sentence about it. */
  readonly objection = (
    certificate: X509Certificate,
    address: string,
    socket: Connection,
  ): Promise<string | undefined> | undefined => {
    const subject = certificate.subject.split('\n');
    if (subject.includes(`O=${loginMark}`)) return this.logins.objection(certificate, socket);
    if (!subject.includes(`O=${joinedHostMark}`)) return void this.handMade.connected(certificate, address, socket);
    const node = (commonNameOf(certificate) ?? '').slice(agentUser('').length);
    const key = keyDigest(certificate.publicKey);
    // First, so that a removal during the read is not missed.
    this.#track(node, socket, key);
    return this.#isRecorded(node, key).then(
      (isRecorded) => (isRecorded ? undefined : `its host "${node}" was removed, or another machine has that name now`),
      (error: unknown) => `it cannot be checked now: ${messageOf(error)}`,
    );
  };

  /**
   * Follows this member's own copy of the records, which needs no leader. So a member that catches up closes a
   * connection when it applies the removal.
   */
  follow(service: Service, { clock, random }: RoleEnvironment): Mirror {
    const local: Service = {
      ...service,
      range: (request, call) => service.range({ ...request, serializable: true }, call),
    };
    const onChange = (nodes: readonly string[] | undefined): void => {
      for (const node of nodes ?? this.#open.keys()) {
        for (const [socket, key] of this.#open.get(node) ?? [])
          if (!keys.values.get(node)?.includes(key)) socket.destroy();
      }
    };
    const following = { clock, random, service: local, metadata: new Map(), onChange };
    const keys: FollowedKeys<readonly string[]> = hostRecords.follow(following, ({ record }) => connectingKeys(record));
    return keys;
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
      if (connectingKeys((await this.store!.read([hostRecords.key(node)], from)).hosts.get(node)).includes(key))
        return true;
    }
    return false;
  }
}

function connectingKeys(host: HostRecord | undefined): readonly string[] {
  return [host?.delegate ?? host?.key, host?.formerDelegate].filter((key) => key !== undefined);
}
