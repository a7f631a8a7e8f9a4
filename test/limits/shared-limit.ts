// One row of the table of limits, and what rows have in common.

import { createServer, type IncomingMessage, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { silentLogger } from '../../common/log.ts';
import { createKoa } from '../../common/port/gateway/create-koa.ts';
import { Routes } from '../../common/port/routes/routes.ts';
import type { LimitList } from '../../common/runtime/limits/limit-list.ts';
import { nextEvent } from '../harness/next-event.ts';
import type { Scope } from '../harness/rollcall.ts';

export type Who = 'first' | 'second';

export interface Clients {
  /** Takes one more of the limit. A refusal is its result or its error. */
  ask(who: Who): Promise<unknown>;
  /** Gives the first client the whole limit, where asking so often would take too long. */
  fill?(): unknown;
}

export interface SharedLimit {
  readonly name: string;
  readonly max: number;
  readonly refusal: RegExp;
  /** How the first client is named. */
  readonly holder: RegExp;
  start(t: Scope, limitList: LimitList): Clients | Promise<Clients>;
}

export const never = <T>(): Promise<T> => new Promise(() => {});

/** Resolves with the port of a server on loopback. */
async function listening(t: Scope, server: Server): Promise<number> {
  await nextEvent(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

export async function silentServer(t: Scope): Promise<string> {
  return `http://127.0.0.1:${await listening(t, createServer())}`;
}

/** Serves routes without guards. The result asks as the program `who`, and resolves with status and body. */
export async function served(
  t: Scope,
  add: (routes: Routes) => void,
): Promise<(who: Who, path: string) => Promise<string>> {
  const pass = (_: unknown, proceed: () => Promise<void>): Promise<void> => proceed();
  const routes = new Routes({ read: pass, cluster: pass } as never);
  add(routes);
  const koa = createKoa(silentLogger).use((context, next) =>
    next().catch(({ message, status }) => Object.assign(context, { status, body: message })),
  );
  const port = await listening(t, createServer(koa.use(routes.middleware()).callback()));
  return async (who, path) => {
    const sent = request({ host: '127.0.0.1', port, path, agent: false, headers: { 'user-agent': `${who}/1.0` } });
    const [answer] = (await nextEvent(sent.on('error', () => {}).end(), 'response')) as [IncomingMessage];
    return `${answer.statusCode} ${await text(answer)}`;
  };
}
