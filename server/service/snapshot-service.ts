// Maintenance.Snapshot: the state of this member at one applied index, as a file in etcd's format.
// The file is written to a spool first, because the response begins with its length, and is then
// sent as fast as the client reads. The store's view is held only while the file is written, so a
// slow client holds up neither compaction nor anything else.

import { createHash } from 'node:crypto';
import type { Logger } from '../../common/log.ts';
import { FairShare } from '../../common/runtime/limits/fair-share.ts';
import { apiVersion } from '../../common/version.ts';
import type { Call, Inbound, MaybePromise, Outbound } from '../../common/wire/api/call.ts';
import { addressOf } from '../../common/wire/api/caller-path.ts';
import { apiError } from '../../common/wire/api/errors.ts';
import { type SnapshotRequest, SnapshotResponse } from '../../common/wire/api/generated/messages.ts';
import { ApiError, Status } from '../../common/wire/api/status.ts';
import { type WrittenSnapshot, writeSnapshotFile } from '../snapshot-file/write-snapshot-file.ts';
import type { RowStore } from '../storage/row-store.ts';
import type { Spool } from '../storage/spool.ts';

/** Same as etcd. */
const blobBytes = 32 * 1024;
const readBytes = 32 * blobBytes;
/** Limit for snapshots in progress; each may take as much disk space as the keys do. */
const snapshotsMax = 4;

export interface SnapshotServiceOptions {
  readonly rows: RowStore;
  readonly openSpool: () => Promise<Spool>;
  /** Resolves once compaction has removed all rows that it can. */
  readonly scrubbed: () => Promise<void>;
  /** A client has got a whole snapshot. Its call ends after this, also if this rejects. */
  readonly onSent?: () => Promise<void>;
  readonly log: Logger;
}

export class SnapshotService {
  readonly limit: FairShare = new FairShare({ name: 'snapshots', max: snapshotsMax, reserve: 1 });
  readonly #options: SnapshotServiceOptions;
  readonly #running = new Map<SnapshotCall, Promise<void>>();
  #stopped = false;

  constructor(options: SnapshotServiceOptions) {
    this.#options = options;
  }

  /** `admit` rejects if the client may not have it. */
  snapshot(call: Call, out: Outbound<SnapshotResponse>, admit: () => MaybePromise<unknown>): Inbound<SnapshotRequest> {
    if (this.#stopped) throw apiError('stopped');
    const snapshot = new SnapshotCall(this.#options, call.peer, out);
    return {
      message: () => {
        const admission = admit();
        if (!(admission instanceof Promise)) this.#begin(snapshot, call, out);
        else admission.then(() => this.#begin(snapshot, call, out)).catch((error: Error) => out.fail(error));
      },
      end: () => {},
      cancel: () => snapshot.cancel(apiError('requestCancelled')),
    };
  }

  #begin(snapshot: SnapshotCall, { peer }: Call, out: Outbound<SnapshotResponse>): void {
    const release = this.#stopped ? undefined : this.limit.take([addressOf(peer)]);
    if (release === undefined) {
      out.fail(apiError(this.#stopped ? 'stopped' : 'tooManyRequests'));
      return;
    }
    this.#running.set(
      snapshot,
      snapshot.run().finally(() => {
        release();
        this.#running.delete(snapshot);
      }),
    );
  }

  /**
   * Cancels the snapshots in progress. Resolves when the store is no longer being read and the
   * spools are deleted.
   */
  async stop(): Promise<void> {
    this.#stopped = true;
    for (const snapshot of this.#running.keys()) snapshot.cancel(apiError('stopped'));
    await Promise.all(this.#running.values());
  }
}

class SnapshotCall {
  readonly #options: SnapshotServiceOptions;
  readonly #peer: string;
  readonly #out: Outbound<SnapshotResponse>;
  #cancelled: Error | undefined;
  #wake: () => void = () => {};

  constructor(options: SnapshotServiceOptions, peer: string, out: Outbound<SnapshotResponse>) {
    this.#options = options;
    this.#peer = peer;
    this.#out = out;
    out.onDrain(() => this.#wake());
  }

  cancel(reason: Error): void {
    this.#cancelled ??= reason;
    this.#wake();
  }

  /** Never rejects. */
  async run(): Promise<void> {
    const { log, onSent } = this.#options;
    try {
      const { bytes, revision, index } = await this.#viaSpool();
      log.info('sent snapshot to client', { peer: this.#peer, bytes, revision, index });
      if (this.#cancelled === undefined) {
        await onSent?.().catch((error: Error) =>
          log.warn('cannot save the time of this backup', { error: error.message }),
        );
      }
      this.#out.end();
    } catch (error) {
      if (this.#cancelled === undefined) {
        log.warn('sending a snapshot to a client failed', { peer: this.#peer, error: (error as Error).message });
      }
      this.#out.fail(this.#cancelled ?? clientError(error as Error));
    }
  }

  async #viaSpool(): Promise<WrittenSnapshot> {
    const spool = await this.#options.openSpool();
    try {
      const written = await this.#write(spool);
      await this.#send(spool, written.bytes);
      return written;
    } finally {
      await spool.close();
    }
  }

  async #write(spool: Spool): Promise<WrittenSnapshot> {
    const { rows, scrubbed } = this.#options;
    await scrubbed();
    this.#goOn();
    await rows.settled();
    const view = rows.store.snapshot();
    try {
      return await writeSnapshotFile(view, spool, () => this.#goOn());
    } finally {
      await view.release();
    }
  }

  async #send(spool: Spool, bytes: number): Promise<void> {
    const hash = createHash('sha256');
    for (let at = 0; at < bytes;) {
      const chunk = await spool.read(at, Math.min(readBytes, bytes - at));
      hash.update(chunk);
      for (let from = 0; from < chunk.length; from += blobBytes) {
        const blob = chunk.subarray(from, from + blobBytes);
        at += blob.length;
        await this.#sendBlob(blob, bytes - at);
      }
    }
    await this.#sendBlob(hash.digest(), 0);
  }

  async #sendBlob(blob: Buffer, remainingBytes: number): Promise<void> {
    this.#goOn();
    const taken = this.#out.send(SnapshotResponse.create({ remainingBytes, blob, version: apiVersion }));
    while (!taken && !this.#out.writable && this.#cancelled === undefined) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #goOn(): void {
    if (this.#cancelled !== undefined) throw this.#cancelled;
  }
}

function clientError(error: Error): ApiError {
  if (error instanceof ApiError) return error;
  return new ApiError(Status.UNAVAILABLE, `etcdserver: could not create the snapshot: ${error.message}`);
}
