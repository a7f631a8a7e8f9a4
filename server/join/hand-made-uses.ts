// Notes in the cluster which hand-made certificates connect to this core node: each at its first use, and
// then once a day while it is used. access/identity/hand-made.ts has the list.

import { X509Certificate } from 'node:crypto';
import { coreUser } from '../../access/etcd-roles/wanted-access.ts';
import { handMadeMax, stillInUse } from '../../access/identity/hand-made.ts';
import type { JoinStore } from '../../access/join/join-store.ts';
import { digestOf } from '../../access/trust/authority.ts';
import { Task, type TaskEnvironment } from '../../common/runtime/tasks/task.ts';
import { commonNameOf } from '../../common/tls/certificate-rules.ts';
import { validityOf } from '../../common/tls/validity.ts';
import { type HandMade, handMadeRecord } from '../../registry/records/access/join-records.ts';
import { type CoreIdentity, coreNodeMark } from './core-identity.ts';

const dayMs = 86_400_000;
/** Certificates of other CAs are among them. */
const trackedMax = 10 * handMadeMax;

interface Use {
  readonly certificate: X509Certificate;
  readonly from: string;
  connections: number;
  /** On the monotonic clock. */
  notedMs?: number;
}

export interface NotingParts extends TaskEnvironment {
  readonly store: JoinStore;
  readonly identity: CoreIdentity;
}

export class HandMadeUses {
  /** By fingerprint. */
  readonly #uses = new Map<string, Use>();
  #task: Task | undefined;

  connected(
    certificate: X509Certificate,
    from: string,
    socket: { once(event: 'close', listener: () => void): void },
  ): void {
    if (certificate.subject.split('\n').includes(`O=${coreNodeMark}`) || commonNameOf(certificate) === coreUser) return;
    const known = this.#uses.get(certificate.fingerprint256);
    if (known === undefined && this.#uses.size >= trackedMax) return;
    const use = known ?? { certificate, from, connections: 0 };
    this.#uses.set(certificate.fingerprint256, use);
    use.connections++;
    socket.once('close', () => use.connections--);
    if (known === undefined) this.#task?.want();
  }

  startNoting(parts: NotingParts): Task {
    const run = (): Promise<number> => this.#note(parts).then(() => dayMs);
    this.#task = new Task(parts, { name: 'note the hand-made certificates in use', isPatient: true, run });
    return this.#task;
  }

  async #note({ clock, identity, store }: NotingParts): Promise<void> {
    const [nowMs, seenMs] = [clock.monotonicMs(), clock.wallMs()];
    const due: Use[] = [];
    for (const [fingerprint, use] of this.#uses) {
      if (use.notedMs !== undefined && nowMs - use.notedMs < dayMs) continue;
      if (use.notedMs === undefined || use.connections > 0) due.push(use);
      else this.#uses.delete(fingerprint);
    }
    const { authority } = identity.state;
    const signers = authority.lineage.slice(0, authority.trusted);
    const uses = due.flatMap(({ certificate, from }): HandMade[] => {
      const signer = signers.find((each) => certificate.verify(new X509Certificate(each.certificate).publicKey));
      const facts = { name: commonNameOf(certificate) ?? '', serial: certificate.serialNumber, from, seenMs };
      return signer === undefined ? [] : [{ ...facts, signer: digestOf(signer), endMs: validityOf(certificate).endMs }];
    });
    if (uses.length > 0) {
      await handMadeRecord.update(store, '', (stored) => ({
        certificates: stillInUse([...(stored?.record.certificates ?? []), ...uses], authority, seenMs),
      }));
    }
    for (const use of due) use.notedMs = nowMs;
  }
}
