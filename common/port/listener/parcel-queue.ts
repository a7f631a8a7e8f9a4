// Adapter: carries open sockets, and what is known about them, from one process of a unit to the
// next. They wait in the queue of a Unix socket pair, and systemd keeps only the receiving end: it
// compares each descriptor that it stores with all the others, which takes too long for thousands.
// A message can be received only once, so no process ever resumes from an outdated parcel.
//
// The first message has the length of an index, and a file in memory with that index (JSON) and the
// bytes of all parcels. The other messages have the descriptors, in the order of the index.

import { closeSync, readSync, writeFileSync } from 'node:fs';
import * as v from 'valibot';
import type { CLibrary } from '../../linux/c-library.ts';
import { descriptorsMax, type UnixMessage, type UnixMessages, unixMessages } from '../../linux/unix-messages.ts';
import { codeOf } from '../../runtime/error-text.ts';
import { parseJson } from '../../runtime/json-in.ts';

export interface Parcel {
  /** JSON. */
  readonly label: unknown;
  readonly buffers: readonly Buffer[];
  readonly fds: readonly number[];
}

/** For each parcel: its label, the lengths of its buffers, and the number of its file descriptors. */
const indexSchema = v.array(v.tuple([v.unknown(), v.array(v.number()), v.number()]));
type IndexEntry = v.InferOutput<typeof indexSchema>[number];

const unix = 1;
/** SOCK_SEQPACKET, SOCK_NONBLOCK and SOCK_CLOEXEC. */
const packets = 0o2004005;
const closeOnExec = 1;
const dataOctetsMax = 32;

export class ParcelQueue {
  readonly #library: CLibrary;
  readonly #messages: UnixMessages;
  readonly #socket: number;

  /** `keep` gets the receiving end, and must make a copy of it. */
  constructor(library: CLibrary, keep: (fd: number) => void) {
    const ends = Buffer.alloc(8);
    const socketPair = library.call<(family: number, type: number, protocol: number, ends: Buffer) => number>(
      'int socketpair(int, int, int, void *)',
    );
    library.check('socketpair', socketPair(unix, packets, 0, ends));
    this.#library = library;
    this.#messages = unixMessages(library);
    this.#socket = ends.readInt32LE(0);
    keep(ends.readInt32LE(4));
    closeSync(ends.readInt32LE(4));
  }

  /** False if nobody has kept the receiving end, as in a unit without FileDescriptorStoreMax. */
  get isKept(): boolean {
    try {
      return this.#messages.receive(this.#socket, dataOctetsMax).data.length > 0;
    } catch (error) {
      return codeOf(error) === 'EAGAIN';
    }
  }

  /** Call this once. If it throws, the next process still gets the parcels whose descriptors were all sent. */
  send(parcels: readonly Parcel[]): void {
    const { call, check } = this.#library;
    const createFile = call<(name: string, flags: number) => number>('int memfd_create(const char *, unsigned int)');
    const entries = parcels.map(
      ({ buffers, fds, label }): IndexEntry => [label, buffers.map(({ length }) => length), fds.length],
    );
    const index = Buffer.from(JSON.stringify(entries));
    const file = check('memfd_create', createFile('rollcall connections', closeOnExec));
    try {
      for (const buffer of [index, ...parcels.flatMap(({ buffers }) => buffers)]) writeFileSync(file, buffer);
      this.#messages.send(this.#socket, { data: Buffer.from(String(index.length)), fds: [file] });
    } finally {
      closeSync(file);
    }
    const fds = parcels.flatMap((parcel) => parcel.fds);
    for (let at = 0; at < fds.length; at += descriptorsMax) {
      const batch = fds.slice(at, at + descriptorsMax);
      this.#messages.send(this.#socket, { data: Buffer.from(String(batch.length)), fds: batch });
    }
  }
}

/** Empties the receiving end of an earlier process. The caller owns the descriptors of the parcels. */
export function receiveParcels(library: CLibrary, socket: number): Parcel[] {
  const [first, ...batches] = receiveAll(unixMessages(library), socket);
  const [file] = first?.fds ?? [];
  // A process that has too many open files gets only the first descriptors of a message.
  const cutAt = batches.findIndex(({ data, fds }) => fds.length < Number(String(data)));
  const usable = batches.slice(0, cutAt < 0 ? undefined : cutAt + 1).flatMap(({ fds }) => fds).length;
  const fds = batches.flatMap((batch) => batch.fds);
  const parcels: Parcel[] = [];
  let used = 0;
  if (file !== undefined) {
    let position = 0;
    const read = (length: number): Buffer => {
      const buffer = Buffer.allocUnsafeSlow(length);
      if (length > 0) position += readSync(file, buffer, 0, length, position);
      return buffer;
    };
    for (const [label, lengths, count] of parseJson(indexSchema, read(Number(String(first!.data))))) {
      if (used + count > usable) break;
      parcels.push({ label, buffers: lengths.map(read), fds: fds.slice(used, used + count) });
      used += count;
    }
    closeSync(file);
  }
  for (const fd of fds.slice(used)) closeSync(fd);
  return parcels;
}

/** The sender has ended, so the queue has an end. */
function receiveAll(messages: UnixMessages, socket: number): UnixMessage[] {
  const all: UnixMessage[] = [];
  try {
    for (let next = messages.receive(socket, dataOctetsMax); next.data.length > 0;) {
      all.push(next);
      next = messages.receive(socket, dataOctetsMax);
    }
  } catch (error) {
    if (codeOf(error) !== 'EAGAIN') throw error;
  }
  return all;
}
