// The sides of a client port for guests: clients that have shown no certificate, and may log in with a password.
// They have their own service and routes, so nothing that is open to other clients is open to them by mistake.

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Right } from '../../runtime/route-declaration.ts';
import type { Call } from '../../wire/api/call.ts';
import type { Service } from '../../wire/api/generated/service.ts';
import { ApiError, Status } from '../../wire/api/status.ts';
import { GatewayCall } from '../gateway/gateway-call.ts';
import type { Guard, Routes } from '../routes/routes.ts';
import type { Http2Acceptor, HttpAcceptor, Sides } from './client-port.ts';
import { type ServiceSides, type ServiceSidesOptions, serviceSides } from './service-sides.ts';

export interface Guests {
  /** While it is false, clients without a certificate get only the entrance. */
  readonly isOpen: boolean;
  /** Refuses every call without a login, except the login itself. */
  readonly service: Service;
  /** Rejects unless the guest has logged in. */
  requireLogin(call: Call): Promise<void>;
  /** Like `requireLogin`, but Basic authentication counts too, which is all that Prometheus can send. */
  requireScraper(request: IncomingMessage): Promise<void>;
  /** Calls the listener whenever `isOpen` may have changed. */
  onChange(listener: () => void): void;
}

export interface GuestOptions {
  readonly guests: Guests;
  /** They need no login, or have guards that ask for one. */
  readonly openRoutes: readonly Routes[];
  /** They need a login, whichever right they declare. */
  readonly routes: (router: Routes) => void;
}

/** A machine that is asking the entrance gets its answer first. */
const entranceGraceMs = 1_000;

export const needsLogin = new ApiError(
  Status.UNAUTHENTICATED,
  'rollcall: a valid client certificate is required, or a user with a password; on a core node, admin.env in its data directory names a certificate',
);

export function guestSides(
  options: GuestOptions & Omit<ServiceSidesOptions, 'service' | 'health'>,
): ServiceSides & { sidesFor(entrance: Sides): Sides } {
  const { clock, guards = {}, guests } = options;
  const afterLogin =
    (guard: Guard | undefined): Guard =>
    async (context, proceed, needs) => {
      if (context.path === '/metrics') await guests.requireScraper(context.req);
      else await guests.requireLogin(new GatewayCall(context.req));
      return guard === undefined ? proceed() : guard(context, proceed, needs);
    };
  const rights = ['public', 'cluster', ...Object.keys(guards)] as Right[];
  const sides = serviceSides({
    ...options,
    service: guests.service,
    health: undefined,
    guards: Object.fromEntries(rights.map((right) => [right, afterLogin(guards[right])])),
  });
  // A connection keeps its sides, so it ends when it would get the others. Its client then connects again.
  const [admitted, waiting] = [new Set<Duplex>(), new Set<Duplex>()];
  guests.onChange(() => {
    if (!guests.isOpen) for (const socket of admitted) socket.destroy();
    if (!guests.isOpen || waiting.size === 0) return;
    const early = [...waiting];
    waiting.clear();
    clock.after(entranceGraceMs, () => {
      for (const socket of early) socket.destroy();
    });
  });
  const tracked = (side: HttpAcceptor | Http2Acceptor, sockets: Set<Duplex>): HttpAcceptor & Http2Acceptor => ({
    accept(socket) {
      sockets.add(socket.once('close', () => sockets.delete(socket)));
      return side.accept(socket);
    },
    close: (graceMs = 0) => side.close(graceMs),
  });
  const sidesFor = (entrance: Sides): Sides => {
    const [{ http, http2 }, sockets] = guests.isOpen ? [sides, admitted] : [entrance, waiting];
    return { http: tracked(http, sockets), http2: tracked(http2, sockets) };
  };
  return { ...sides, sidesFor };
}
