// The operator of the ACLs, who changes what a token may read, deletes the ACLs by mistake, and restores
// them online. A restore decides about the mode with the code of `snapshot restore`.

import { readAcls } from '../../../access/acl/acl-reads.ts';
import { anonymousToken } from '../../../access/acl/acl-records.ts';
import type { AclTable } from '../../../access/acl/acl-table.ts';
import { type AclChange, writeAcls } from '../../../access/acl/acl-writes.ts';
import { planMode, withMode } from '../../../cli/restore/acl-mode.ts';
import type { RestorePlan } from '../../../cli/restore/restore-plan.ts';
import type { Session } from '../../../cli/session.ts';
import { outgoingCall } from '../../../common/client/outgoing-call.ts';
import { TxnRequest } from '../../../common/wire/api/generated/messages.ts';
import type { Service } from '../../../common/wire/api/generated/service.ts';
import { put, remove } from '../../../common/wire/api/txn.ts';
import {
  aclKey,
  aclModeRecord,
  aclRecords,
  type Policy,
  type Rule,
  type Token,
} from '../../../registry/records/access/acl-records.ts';
import { digestOf } from '../../../registry/records/names/token-digest.ts';
import { type Life, Machine } from './machine.ts';
import { Trouble } from './trouble.ts';

export const secret = 'the secret of an application';
const [policyId, tokenId] = [1, 2].map((number) => `00000000-0000-0000-0001-00000000000${number}`) as [string, string];
const token: Token = { ...anonymousToken, id: tokenId, digest: digestOf(secret), policies: [policyId] };
const call = () => outgoingCall({ timeoutMs: 2_000 });

/** It may read everything but one node. */
function policyHiding(node: string): Policy {
  const all = (['service', 'node'] as const).map((kind): Rule => ({ kind, label: '', isPrefix: true, level: 'read' }));
  const rules = [...all, { kind: 'node', label: node, isPrefix: false, level: 'deny' } as const];
  return { id: policyId, name: 'application', description: '', text: '', datacenters: [], rules };
}

export class AclOperator extends Machine {
  /** Lasts while a command runs. */
  readonly changes = new Trouble(this.site.timeline);
  #running = 0;
  #service: Service | undefined;

  get isBusy(): boolean {
    return this.#running > 0;
  }

  protected async open(life: Life) {
    this.#service = this.connect(life);
    return async () => {};
  }

  read(): Promise<AclTable> {
    return readAcls(this.#service!);
  }

  enable(): Promise<unknown> {
    const changes: AclChange[] = [
      { list: 'policies', put: policyHiding('none') },
      { list: 'tokens', put: token },
      { mode: 'enforce' },
    ];
    return writeAcls(this.#service!, { after: 0, lastMode: undefined, changes });
  }

  /** As the API of a host, it changes nothing while the ACLs are lost. */
  hide(node: string): Promise<void> {
    return this.#command(`hide ${node} from the token`, async () => {
      const { lastMode, mode, revision } = await this.read();
      const changes = [{ list: 'policies', put: policyHiding(node) } as const];
      if (mode !== undefined) await writeAcls(this.#service!, { after: revision, lastMode, changes });
    });
  }

  lose(what: 'all' | 'mode'): Promise<void> {
    const success = [remove(what === 'all' ? aclRecords.range : aclModeRecord.key())];
    return this.#command(`delete ${what} of the ACLs`, () =>
      this.#service!.txn(TxnRequest.create({ success }), call()),
    );
  }

  restore(): Promise<void> {
    const session = { client: this.#service, clock: this.process, call } as unknown as Session;
    const records = new Map([
      [aclKey('policies', policyId), policyHiding('none')],
      [aclKey('tokens', tokenId), token],
    ] as [string, object][]);
    const success = Array.from(records, ([key, record]) => put(key, JSON.stringify(record)));
    return this.#command('restore the ACLs', async () => {
      const plan = await planMode(
        session,
        { puts: records, deletions: [] } as unknown as RestorePlan,
        'enforce',
        aclRecords.prefix,
      );
      await withMode(
        session,
        plan,
        async () => void (await this.#service!.txn(TxnRequest.create({ success }), call())),
      );
    });
  }

  async #command(text: string, run: () => unknown): Promise<void> {
    this.site.journal.note(`CHANGE ${text}`);
    this.#running++;
    try {
      await run();
    } catch {
      // The command fails as well while the cluster is unavailable.
    }
    this.#running--;
    this.changes.note();
  }
}
