// Adapter: one connection on its way to the next process. Its parcel has the descriptors of its
// sockets, and for each the bytes that were not written yet and those that were read ahead. The end
// of a stream needs no field, because the next process reads it again.

import { Socket } from 'node:net';
import { sequenceTaken } from '../../common/port/listener/kernel-tcp.ts';
import type { Parcel } from '../../common/port/listener/parcel-queue.ts';
import { descriptorOf } from '../../common/port/listener/socket-facts.ts';
import type { Departure } from '../http/client-request.ts';
import { unreadOf } from '../sockets/endings.ts';
import { adoptInstance } from '../sockets/open-instance.ts';
import { SocketWriter } from '../sockets/socket-writer.ts';
import type { JoinedParts } from '../tunnel/joined-sockets.ts';

/** A release that changes the meaning of a field uses another number. Other releases then end the connection. */
export const parcelFormat = 1;
/** For a client without an instance. Releases that know only the first format would take it for one that has ended. */
export const tunnelFormat = 2;

export interface ConnectionLabel extends Omit<Departure, 'writers'> {
  readonly format: number;
  /** For each socket, how many bytes the kernel has taken since the connection began. */
  readonly bytesTaken: readonly number[];
}

/** `buffers` has the unwritten and the unread bytes of each socket in turn. */
export interface ConnectionParcel extends Parcel {
  readonly label: ConnectionLabel;
}

const noBytes = Buffer.alloc(0);

/**
 * Undefined if the connection cannot continue exactly where it is. The caller must close its sockets
 * in the same turn of the event loop, so that they move no further byte.
 */
export function pack({ writers, ...rest }: Departure): ConnectionParcel | undefined {
  const [fds, bytesTaken, buffers]: [number[], number[], Buffer[]] = [[], [], []];
  for (const writer of writers) {
    const { socket } = writer;
    // The keys of TLS cannot leave this process.
    const fd = 'encrypted' in socket ? undefined : descriptorOf(socket);
    const unwritten = fd === undefined ? undefined : unwrittenOf(writer, fd);
    if (fd === undefined || unwritten === undefined) return undefined;
    fds.push(fd);
    bytesTaken.push(writer.bytesWritten - unwritten.length);
    buffers.push(unwritten, unreadOf(socket));
  }
  // The next process may be of a release that would leave the option on, and so lose the last bytes.
  for (const writer of writers) writer.allowOrderlyClose();
  return { label: { ...rest, format: rest.tunnel ? tunnelFormat : parcelFormat, bytesTaken }, buffers, fds };
}

/** Node does not say how much of a write it has done, so the kernel is asked. */
function unwrittenOf(writer: SocketWriter, fd: number): Buffer | undefined {
  if (writer.socket.writableLength === 0) return noBytes;
  const taken = sequenceTaken(fd);
  return taken === undefined ? undefined : writer.after(taken - Number(writer.isDialed));
}

/** The first socket of a parcel, which has begun to write what the last process could not. */
export function unpackClient(parcel: ConnectionParcel): SocketWriter {
  const socket = new Socket({ fd: parcel.fds[0]!, readable: true, writable: true, allowHalfOpen: true });
  return writerOf(socket, parcel, 0);
}

/** Both sockets of a joined connection. */
export function unpackJoined(parcel: ConnectionParcel): Pick<JoinedParts, 'client' | 'instance'> {
  const socket: Socket = adoptInstance(parcel.fds[1]!, (chunk) => socket.emit('data', chunk));
  const [client, instance] = [unpackClient(parcel), writerOf(socket, parcel, 1)];
  const [, ofClient = noBytes, , ofInstance = noBytes] = parcel.buffers;
  if (ofClient.length > 0) instance.write(ofClient);
  if (ofInstance.length > 0) client.write(ofInstance);
  return { client, instance };
}

function writerOf(socket: Socket, { buffers, fds, label }: ConnectionParcel, at: number): SocketWriter {
  const bytesBefore = label.bytesTaken[at]!;
  const writer = new SocketWriter(socket, { bytesBefore, isDialed: sequenceTaken(fds[at]!) === bytesBefore + 1 });
  const unwritten = buffers[2 * at]!;
  socket.on('error', () => socket.destroy());
  if (unwritten.length > 0) writer.write(unwritten);
  return writer;
}
