// Adapter: the socket on which the guard serves the one host of its machine.

import { once } from 'node:events';
import { chmod, chown, mkdir, rm } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { dirname } from 'node:path';
import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import { messageOf } from '../../../common/runtime/error-text.ts';
import { parseJson } from '../../../common/runtime/json-in.ts';
import { type GuardAnswer, messagesOf, readKernelId } from '../guard-socket.ts';
import { checkedPlan } from '../plan.ts';
import type { Guard } from './guard.ts';

const connectionsMax = 4;

export interface HostPortOptions {
  readonly path: string;
  /** Besides root, only this user may connect. */
  readonly user: number;
}

export async function isServed(path: string): Promise<boolean> {
  const socket = connect(path);
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}

/** Resolves with what closes the socket. */
export async function serveHost(guard: Guard, { path, user }: HostPortOptions): Promise<() => void> {
  const kernelId = readKernelId();
  let host: Socket | undefined;
  const answer = async (socket: Socket, text: string): Promise<GuardAnswer> => {
    const request = parseJson(v.object({ kernelId: field.optionalString, plan: v.optional(v.unknown()) }), text);
    if (request.kernelId !== kernelId) return { error: 'it runs in another network namespace' };
    if (host !== undefined && host !== socket) return { error: 'it serves another host of this machine' };
    const isFirst = host === undefined;
    host = socket;
    return guard.ask(request.plan === undefined ? undefined : checkedPlan(request.plan), isFirst);
  };
  const serve = async (socket: Socket): Promise<void> => {
    try {
      for await (const text of messagesOf(socket)) {
        const reply = await answer(socket, text).catch((error: unknown) => ({ error: messageOf(error) }));
        await new Promise((resolve) => socket.write(`${JSON.stringify(reply)}\n`, resolve));
      }
    } catch {
      // The host has ended, or has sent too much. It reports that itself.
    }
    if (host === socket) host = undefined;
  };
  const server = createServer((socket) => void serve(socket.on('error', () => {})));
  server.maxConnections = connectionsMax;
  await mkdir(dirname(path), { recursive: true, mode: 0o755 });
  await rm(path, { force: true });
  await once(server.listen(path), 'listening');
  await chmod(path, 0o600);
  await chown(path, user, -1);
  return () => {
    server.close();
    host?.destroy();
  };
}
