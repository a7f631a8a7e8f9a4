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

/** Every user of a machine may ask for any name. So a name counts only while the client could have declared it anyway. */
export class ProgramCaller {
  readonly #name: string;
  readonly #parts: CallerParts;
  /** Undefined if only the guards decide, as about a program on another machine. */
  #sender: Sender | undefined;
  #declared: Promise<() => void> | undefined;
  #isKnown = false;

  constructor(name: string, parts: CallerParts) {
    this.#name = name;
    this.#parts = parts;
  }

  /** Call this with each request of the program, because its token may have lost a permission. */
  async review({ req }: Context): Promise<void> {
    const { access, guard, hostAddress } = this.#parts;
    if (guard === undefined) return;
    if (!this.#isKnown && addressElsewhere(req, hostAddress()) === undefined)
      this.#sender = outerAddress(req) ?? (await clientUser(req));
    this.#isKnown = true;
    if (this.#sender === undefined) return;
    if (!(await access.isAdministrator(req, toWrite('service', this.#name)))) return this.withdraw();
    this.#declared ??= guard.declare(labelOfService(this.#name), this.#sender);
    await this.#declared;
  }

  /** Why the intention of this service does not admit it. */
  refusalOf(service: string): string | undefined {
    if (this.#sender === undefined) return undefined;
    return this.#parts.guard?.refusalOf(labelOfService(this.#name), this.#sender, service);
  }

  /** The program has ended, or has stopped asking. */
  withdraw(): void {
    void this.#declared?.then((end) => end());
    this.#declared = undefined;
  }
}
