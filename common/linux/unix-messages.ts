// Messages on Unix sockets that carry file descriptors: sendmsg(2) and recvmsg(2) with SCM_RIGHTS
// (unix(7)). Node passes descriptors only to its own children.

import type { CLibrary } from './c-library.ts';

export interface UnixMessage {
  readonly data: Buffer;
  /** At most `descriptorsMax`. The sender keeps its own. */
  readonly fds: readonly number[];
}

/** Both methods throw an error with Node's code. */
export interface UnixMessages {
  /** `address` is a `sockaddr_un`, for a socket that is not connected. */
  send(socket: number, message: UnixMessage, address?: Buffer): void;
  /** Does not wait: throws EAGAIN if nothing has arrived. At the end of the stream, `data` is empty. */
  receive(socket: number, dataOctetsMax: number): UnixMessage;
}

/** SCM_MAX_FD. */
export const descriptorsMax = 253;

/** Sizes of the C structures, and constants. They are the same on x86-64 and arm64. */
const headerOctets = 56;
const vectorOctets = 16;
const controlHeaderOctets = 16;
const socketLevel = 1;
const passDescriptors = 1;
const withoutSignal = 0x4000;
const withoutWaiting = 0x40;
const closeOnExec = 0x4000_0000;

type MessageCall = (fd: number, header: Buffer, flags: number) => number;

export function unixMessages({ addressOf, call, check }: CLibrary): UnixMessages {
  const sendMessage = call<MessageCall>('long sendmsg(int, void *, int)');
  const receiveMessage = call<MessageCall>('long recvmsg(int, void *, int)');
  /** A `msghdr`, followed by its one `iovec`. */
  const headerOf = (data: Buffer, control: Buffer, address?: Buffer): Buffer => {
    const header = Buffer.alloc(headerOctets + vectorOctets);
    const point = (at: number, to: Buffer, length: number): void => {
      header.writeBigUInt64LE(addressOf(to), at);
      header.writeUInt32LE(length, at + 8);
    };
    if (address !== undefined) point(0, address, address.length);
    point(16, header.subarray(headerOctets), 1);
    if (control.length > 0) point(32, control, control.length);
    point(headerOctets, data, data.length);
    return header;
  };
  return {
    send(socket, { data, fds }, address) {
      const control = controlOf(fds);
      check('sendmsg', sendMessage(socket, headerOf(data, control, address), withoutSignal));
    },
    receive(socket, dataOctetsMax) {
      const data = Buffer.alloc(dataOctetsMax);
      const control = Buffer.alloc(controlHeaderOctets + 4 * descriptorsMax);
      const length = check('recvmsg', receiveMessage(socket, headerOf(data, control), withoutWaiting | closeOnExec));
      const count = Math.max(0, (control.readUInt32LE(0) - controlHeaderOctets) / 4);
      const fds = Array.from({ length: count }, (_, at) => control.readInt32LE(controlHeaderOctets + 4 * at));
      return { data: data.subarray(0, length), fds };
    },
  };
}

/** A `cmsghdr` with its descriptors; empty without any. */
function controlOf(fds: readonly number[]): Buffer {
  if (fds.length === 0) return Buffer.alloc(0);
  const control = Buffer.alloc(controlHeaderOctets + 4 * fds.length);
  control.writeUInt32LE(control.length, 0);
  control.writeInt32LE(socketLevel, 8);
  control.writeInt32LE(passDescriptors, 12);
  for (const [at, fd] of fds.entries()) control.writeInt32LE(fd, controlHeaderOctets + 4 * at);
  return control;
}
