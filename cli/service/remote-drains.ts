// How far the other datacenters are with a drain in this one. Their hosts may use our instances, and
// say so in their own clusters. A datacenter that cannot be read at the start is named, and not
// waited for: otherwise no drain could end while a site is down.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { DatacenterRecord } from '../../registry/model/datacenter-record.ts';
import { type Drain, type DrainProgress, drainProgress } from '../../registry/presence/drain-progress.ts';
import type { Session } from '../session.ts';
import { type OpenSession, openRemote } from '../sites/remote-session.ts';

const nothing: DrainProgress = { confirmed: 0, unable: 0, missing: [], ttlSeconds: 0, open: [] };

export class RemoteDrain {
  readonly #session: Session;
  readonly #record: DatacenterRecord;
  #remote: OpenSession | undefined;
  #state: 'unread' | 'read' | 'given up' = 'unread';

  constructor(session: Session, record: DatacenterRecord) {
    this.#session = session;
    this.#record = record;
  }

  /** Never rejects. */
  async progress(drain: Drain): Promise<DrainProgress> {
    const { client, out } = this.#session;
    const { name } = this.#record;
    if (this.#state === 'given up') return nothing;
    try {
      this.#remote ??= openRemote(this.#session, this.#record);
      const readers = { name, service: this.#remote.client, clusterId: client.clusterId?.toString(16) ?? '' };
      const progress = await drainProgress(client, drain, this.#remote.call(), readers);
      if (this.#state === 'unread' && progress.unable > 0) {
        out.complain(`Warning: not waiting for the hosts in ${name} that run a release before 0.3`);
      }
      this.#state = 'read';
      return progress;
    } catch (error) {
      if (this.#state === 'read') return { ...nothing, missing: [`the datacenter ${name}`] };
      this.#state = 'given up';
      out.complain(`Warning: not waiting for ${name}, which cannot be read from here: ${messageOf(error)}`);
      return nothing;
    }
  }

  async close(): Promise<void> {
    await this.#remote?.close();
  }
}
