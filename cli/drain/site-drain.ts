// How far the hosts of one datacenter are with a drain, and which of them cannot be asked. The hosts
// of other datacenters may use our instances, and say so in their own clusters.

import { isDenied } from '../../common/client/is-denied.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import {
  type Drain,
  type DrainProgress,
  drainProgress,
  type RemoteReaders,
} from '../../registry/presence/drain-progress.ts';
import { type SilentQuestion, silentCallers } from '../../registry/presence/silent-callers.ts';
import type { DatacenterRecord } from '../../registry/records/routing/datacenter-record.ts';
import { type OpenSession, openRemote } from '../reads/remote-session.ts';
import type { Session } from '../session.ts';

export interface SiteProgress extends DrainProgress {
  /** The hosts that have used the service, and have gone silent. They may return while the drain waits. */
  readonly silent: readonly string[];
  /** Why further clients may exist, one clause each. Waiting does not change that. */
  readonly unasked: readonly string[];
}

export interface RemoteSite {
  readonly record: DatacenterRecord;
  /** The name of our datacenter. */
  readonly home: string | undefined;
}

const nothing: SiteProgress = { confirmed: 0, missing: [], ttlSeconds: 0, open: [], silent: [], unasked: [] };

export class SiteDrain {
  readonly #session: Session;
  readonly #site: RemoteSite | undefined;
  /** The nodes that had a reader at any look. */
  readonly #earlier = new Set<string>();
  #remote: OpenSession | undefined;
  #wasRead = false;
  /** Set if the first look at another datacenter has failed. */
  #givenUp: SiteProgress | undefined;

  /** Without `site`, it is our own datacenter. */
  constructor(session: Session, site?: RemoteSite) {
    this.#session = session;
    this.#site = site;
  }

  /** Rejects only for our own datacenter. */
  async progress(drain: Drain): Promise<SiteProgress> {
    if (this.#site === undefined) return this.#look(drain, this.#session);
    if (this.#givenUp !== undefined) return this.#givenUp;
    const { home, record } = this.#site;
    const { name } = record;
    try {
      this.#remote ??= openRemote(this.#session, record);
      const clusterId = this.#session.client.clusterId?.toString(16) ?? '';
      const readers = { name, service: this.#remote.client, clusterId };
      const progress = await this.#look(drain, this.#remote, readers, { name: home });
      this.#wasRead = true;
      return { ...progress, silent: progress.silent.map((node) => `${node} in ${name}`) };
    } catch (error) {
      if (this.#wasRead) return { ...nothing, missing: [`the datacenter ${name}`] };
      this.#givenUp = { ...nothing, unasked: [`the datacenter ${name} cannot be read from here: ${messageOf(error)}`] };
      return this.#givenUp;
    }
  }

  async close(): Promise<void> {
    await this.#remote?.close();
  }

  async #look(
    drain: Drain,
    site: Session,
    remote?: RemoteReaders,
    home?: SilentQuestion['home'],
  ): Promise<SiteProgress> {
    const { client, clock } = this.#session;
    const { readers, ...progress } = await drainProgress(client, drain, site.call(), remote);
    for (const { node } of readers) this.#earlier.add(node);
    const question = { ...drain, readers, earlier: this.#earlier, nowMs: clock.wallMs(), ...(home && { home }) };
    try {
      const silent = await silentCallers({ service: site.client, call: () => site.call() }, question);
      return { ...progress, silent, unasked: [] };
    } catch (error) {
      if (!isDenied(error)) throw error;
      const cause = `this user may not read which hosts have failed in ${remote?.name ?? 'this datacenter'}, or what they use`;
      return { ...progress, silent: [], unasked: [cause] };
    }
  }
}
