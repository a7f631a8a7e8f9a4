// The way into another datacenter: it connects a `Datacenter` with the cluster that a record names,
// using the files of this host, and connects again when either changes. That cluster is only read.

import { messageOf } from '../../common/runtime/error-text.ts';
import type { RoleEnvironment } from '../../common/runtime/role.ts';
import type { Service } from '../../common/wire/api/generated/service.ts';
import type { KeyLayout } from '../records/layouts/key-layout.ts';
import type { DatacenterRecord } from '../records/routing/datacenter-record.ts';
import { remoteReading } from '../records/routing/remote-reading.ts';
import type { RemoteAccess } from '../sites/site-access.ts';
import { Datacenter, remoteDistanceMsMax } from './datacenter.ts';
import { type CopyMedium, type CopySource, openRegistryCopy } from './registry-copy.ts';

export type RemoteClient = Service & CopySource & { close(): unknown };

export interface RemoteLinkOptions extends RoleEnvironment {
  /** Our own, as in this cluster. */
  readonly layout: KeyLayout;
  readonly values: { readonly dataDir: string; readonly staleFor: number };
  readonly medium?: CopyMedium | undefined;
  /** Throws if the files of this host are wrong. */
  readonly access: (record: DatacenterRecord) => RemoteAccess<RemoteClient>;
  /** Called after every change of the catalog or its freshness. */
  readonly onChange: () => void;
}

export class RemoteLink {
  readonly datacenter: Datacenter;
  record: DatacenterRecord;
  readonly #options: RemoteLinkOptions;
  #connection: { readonly fingerprint: string; readonly client: RemoteClient } | undefined;
  /** What is wrong with the files of this host. */
  #refusal: string | undefined;

  /** Nothing is read until `follow`. */
  constructor(record: DatacenterRecord, options: RemoteLinkOptions) {
    const { layout, medium, values } = options;
    const { name } = record;
    const log = options.log.child({ datacenter: name });
    const link = this;
    const service: CopySource = {
      get clusterId() {
        return link.clusterId === '' ? undefined : BigInt(`0x${link.clusterId}`);
      },
    };
    const place = {
      ...values,
      discoverySrv: '',
      get endpoints() {
        return link.record.urls;
      },
    };
    this.record = record;
    this.#options = { ...options, log };
    this.datacenter = new Datacenter({
      ...this.#options,
      name,
      isRemote: true,
      layouts: [layout],
      follow: 'used',
      staleForMs: values.staleFor,
      translate: (reading) => remoteReading(reading, this.record),
      copy: openRegistryCopy({ ...this.#options, service, values: place, datacenter: name }, medium),
      whyLost: () => this.#refusal ?? this.#endpointError(),
    });
  }

  /** In hex; empty if it is not known yet. */
  get clusterId(): string {
    return this.record.clusterId || (this.#connection?.client.clusterId?.toString(16) ?? '');
  }

  /** Why there is none, if the files of this host are wrong. */
  get client(): Service | string {
    return this.#connection?.client ?? this.#refusal ?? 'it is not connected';
  }

  /** Connects if the record has changed, or the files of this host have. */
  follow(record: DatacenterRecord): void {
    const { access, clock, log, random } = this.#options;
    if (record !== this.record) {
      this.#hangUp();
      this.#refusal = undefined;
    }
    this.record = record;
    try {
      const { fingerprint, open } = access(record);
      this.#refusal = undefined;
      if (fingerprint === this.#connection?.fingerprint) return;
      const client = open({ clock, log, random, loginPace: { distanceMsMax: remoteDistanceMsMax } });
      this.#hangUp();
      this.#connection = { fingerprint, client };
      this.datacenter.connect(client);
    } catch (error) {
      if (messageOf(error) === this.#refusal) return;
      this.#refusal = messageOf(error);
      log.error(`cannot connect to the datacenter: ${this.#refusal}`);
      // A connection that works goes on.
      if (this.#connection === undefined) this.datacenter.disconnect(new Error(this.#refusal));
    }
  }

  close(): void {
    this.datacenter.close();
    this.#hangUp();
  }

  #hangUp(): void {
    const client = this.#connection?.client;
    this.#connection = undefined;
    // After the feed has let go of it.
    if (client !== undefined) queueMicrotask(() => void client.close());
  }

  /** A feed knows only why the link ended, not why it does not come back. */
  #endpointError(): string | undefined {
    const errors = this.#connection?.client.endpointStatus?.().map(({ error }) => error) ?? [];
    return errors.includes(undefined) ? undefined : errors[0];
  }
}
