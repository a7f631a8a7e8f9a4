// Makes a program the caller that it says it is, for intentions: the command of `rollcall run --uses`, or a user of the
// SDK. The guard tells programs apart by their user or their container, so that is what the host then admits.

import type { Context } from 'koa';
import { toWrite } from '../../access/acl/rights.ts';
import type { Sender } from '../../network/intentions/plan.ts';
import { labelOfService } from '../../registry/records/names/dns-label.ts';
import { type ApiAccess, clientUser } from '../requests/api-access.ts';
import { addressElsewhere, outerAddress } from '../requests/client-place.ts';

/** The intentions of a joined host. */
export interface CallerGuard {
  /** The program counts as this caller until the result is called. */
  declare(caller: string, sender: Sender): Promise<() => void>;
  refusalOf(caller: string, sender: Sender, service: string): string | undefined;
  onChange(listener: () => void): () => void;
}

export interface CallerParts {
  readonly access: ApiAccess;
  readonly guard: CallerGuard | undefined;
  readonly hostAddress: () => string;
}

export interface ProgramCaller {
  /** Why the intention of this service does not admit it. */
  refusalOf(service: string): string | undefined;
  end(): void;
}

/** Every user of a machine may ask for any name. So a name counts only if the client could have declared it anyway. */
export async function programCaller({ req }: Context, name: string, parts: CallerParts): Promise<ProgramCaller> {
  const { access, guard, hostAddress } = parts;
  // The guards decide alone about a program on another machine.
  const isOurs = guard !== undefined && addressElsewhere(req, hostAddress()) === undefined;
  const sender = isOurs ? (outerAddress(req) ?? (await clientUser(req))) : undefined;
  if (guard === undefined || sender === undefined) return { refusalOf: () => undefined, end: () => {} };
  const [caller, isTrusted] = [labelOfService(name), await access.isAdministrator(req, toWrite('service', name))];
  const end = isTrusted ? await guard.declare(caller, sender) : () => {};
  return { refusalOf: (service) => guard.refusalOf(caller, sender, service), end };
}
