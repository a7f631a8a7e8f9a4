// `snapshot save`: saves one member's state to a file. The hash at the end of the stream is
// verified during the download, so that a file with the final name is always complete.

import { createHash, type Hash } from 'node:crypto';
import type { ClusterClient } from '../../common/client/cluster-client.ts';
import { consumeStream } from '../../common/client/service-stream.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { hasHash, hashBytes } from '../../common/snapshot/integrity-hash.ts';
import { SnapshotRequest, type SnapshotResponse } from '../../common/wire/api/generated/messages.ts';
import { newBackupPath, pruneBackups } from '../etcd/backup-directory.ts';
import { beginDownload, type Download, isDirectory } from '../etcd/download.ts';
import { requireCurrent, snapshotSources } from '../etcd/snapshot-sources.ts';
import { badArgs, exitCodes, orExit } from '../exit-error.ts';
import { sizeText } from '../format/go-number.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, integerFlag } from '../verb.ts';

/** Bytes that were received but not written yet; above this, the server is asked to pause. */
const waitingBytesMax = 4 * 1024 * 1024;

const standardOutput = '-';

export const snapshotSave = defineVerb({
  name: 'snapshot save',
  usage: 'FILE | - | --keep N DIR',
  summary: "saves one member's state to a file",
  details:
    'The member must confirm with its leader that it has every acknowledged write. "-" writes to standard output.',
  options: {
    keep: integerFlag('save a new file in DIR, and keep the newest N that are whole'),
    stale: flag('also save from a member without a leader, which may lack writes; removes no older file'),
  },
  async run({ args, given, session, values: { keep, stale } }) {
    const [target, ...others] = args;
    if (target === undefined || others.length > 0) throw badArgs('snapshot save expects one argument <filename>');
    if (given.has('keep') && (keep < 1 || target === standardOutput)) {
      throw badArgs('--keep expects a number from 1, and a directory');
    }
    if (keep === 0 && target !== standardOutput && (await isDirectory(target))) {
      throw badArgs(`${target} is a directory: name a file, or add --keep N`);
    }
    const { clock, out } = session;
    // Has no deadline unless one was given, because the duration depends on the amount of data.
    const timeoutMs = given.has('command-timeout') ? session.global.commandTimeout : undefined;
    const path = keep > 0 ? await orExit(newBackupPath(target, clock.wallMs(), stale), exitCodes.io) : target;
    const version = await orExit(saveFromAny(session, { path, timeoutMs, stale }), exitCodes.interrupted);
    if (path === standardOutput) return 0;
    out.write(`Snapshot saved at ${path}\n`);
    if (version !== '') out.write(`Server version ${version}\n`);
    if (keep === 0 || stale) return 0;
    const { removed, damaged, ahead } = await orExit(pruneBackups(target, path, keep), exitCodes.io);
    for (const file of removed) out.write(`Removed ${file}\n`);
    for (const file of damaged) out.complain(`Warning: ${file} is damaged or unreadable, and does not count`);
    for (const file of ahead)
      out.complain(`Warning: ${file} stays, because it has a later revision: the cluster may have lost its data`);
    return 0;
  },
});

interface Saving {
  readonly path: string;
  readonly timeoutMs: number | undefined;
  readonly stale: boolean;
}

/** Returns the server's storage version; empty before etcd 3.6. */
async function saveFromAny(session: Session, { path, stale, timeoutMs }: Saving): Promise<string> {
  const { out } = session;
  const sources = await snapshotSources(session);
  let isPrinted = false;
  const printing: Download = {
    async write(bytes) {
      isPrinted = true;
      out.write(bytes);
    },
    async complete() {},
    async discard() {},
  };
  for (let index = 0; ; index++) {
    const source = sources[index]!;
    const { client, endpoint } = source;
    const download = path === standardOutput ? printing : await beginDownload(path);
    try {
      if (!stale) await requireCurrent(session, source);
      const version = await new Fetching({ client, out }, download).run(timeoutMs);
      await download.complete();
      return version;
    } catch (error) {
      await download.discard();
      if (isPrinted || index === sources.length - 1) throw error;
      out.complain(`Warning: no snapshot from ${endpoint}: ${messageOf(error)}`);
    }
  }
}

type Connection = { readonly client: ClusterClient } & Pick<Session, 'out'>;

class Fetching {
  readonly #connection: Connection;
  readonly #download: Download;
  #waiting: Buffer[] = [];
  #waitingBytes = 0;
  #received = 0;
  #remaining = 0;
  #version = '';
  #wake: () => void = () => {};
  #ended: { readonly error: Error | undefined } | undefined;
  readonly #hash: Hash = createHash('sha256');
  /** The newest bytes, which are the hash if nothing follows. */
  #tail: Buffer = Buffer.alloc(0);

  constructor(connection: Connection, download: Download) {
    this.#connection = connection;
    this.#download = download;
  }

  async run(timeoutMs: number | undefined): Promise<string> {
    const { client, out } = this.#connection;
    const stream = consumeStream<SnapshotRequest, SnapshotResponse>(
      (call, outbound) => client.snapshot(call, outbound),
      { timeoutMs, peer: 'cli' },
      {
        message: ({ blob, version, remainingBytes }) => {
          this.#remaining = remainingBytes;
          if (version !== '') this.#version = version;
          // Copied, because the message's memory belongs to the connection.
          this.#waiting.push(Buffer.from(blob));
          this.#waitingBytes += blob.length;
          if (this.#waitingBytes > waitingBytesMax) stream.pause();
          this.#wake();
        },
        end: (error) => {
          this.#ended = { error };
          this.#wake();
        },
      },
    );
    stream.send(SnapshotRequest.create());
    stream.endSending();
    try {
      while (await this.#arrival()) {
        await this.#take();
        out.progress(`${sizeText(this.#received)} of ${sizeText(this.#received + this.#remaining)}`);
        stream.resume();
      }
      this.#check();
      return this.#version;
    } finally {
      out.progress('');
      stream.cancel();
    }
  }

  /**
   * Waits for data. Returns false once all data has been taken and the stream has ended without an
   * error.
   */
  async #arrival(): Promise<boolean> {
    while (this.#waiting.length === 0) {
      if (this.#ended?.error !== undefined) throw this.#ended.error;
      if (this.#ended !== undefined) return false;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return true;
  }

  async #take(): Promise<void> {
    const bytes = Buffer.concat(this.#waiting);
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#received += bytes.length;
    const seen = Buffer.concat([this.#tail, bytes]);
    this.#tail = seen.subarray(Math.max(0, seen.length - hashBytes));
    this.#hash.update(seen.subarray(0, seen.length - this.#tail.length));
    await this.#download.write(bytes);
  }

  #check(): void {
    if (!hasHash(this.#received)) throw new Error(`sha256 checksum not found [bytes: ${this.#received}]`);
    if (!this.#hash.digest().equals(this.#tail)) {
      throw new Error(`sha256 checksum does not match what was received [bytes: ${this.#received}]`);
    }
  }
}
