// Gets the virtual addresses for one query, and remembers why it was refused one.

import type { VirtualAddresses } from '../../network/virtual/virtual-addresses.ts';
import type { VirtualName } from '../../network/virtual/virtual-name.ts';
import type { Selection } from '../../registry/catalog/selection.ts';
import { ExtendedError, Rcode } from '../wire/protocol.ts';
import type { Refusal } from './answer.ts';

export interface Meaning {
  readonly name: VirtualName;
  readonly selection: Selection;
  readonly isOfTemplate?: boolean;
}

/** What the responder needs of `VirtualAddresses`. */
export type AddressSource = Pick<VirtualAddresses, 'addressOf' | 'admits' | 'allocate' | 'setup'>;

/** The virtual addresses for one query. */
export class VirtualLookup {
  /** Set if the query gets this instead of an answer. */
  refusal: Refusal | undefined;
  readonly #addresses: AddressSource;
  readonly #client: string;
  readonly #isLook: boolean;

  /** `isLook`: the query comes from the dashboard, which neither takes an address nor keeps one in use. */
  constructor(addresses: AddressSource, client: string, isLook: boolean) {
    this.#addresses = addresses;
    this.#client = client;
    this.#isLook = isLook;
  }

  get testAddress(): string | undefined {
    return this.#addresses.setup?.range.testAddress;
  }

  /** Another machine has another table, in which the same address may be another service. */
  admits(mayWait: boolean): boolean {
    const admitted = this.#addresses.admits(this.#client, mayWait);
    if (admitted === true) return true;
    const refusal = { rcode: Rcode.REFUSED, extendedError: ExtendedError.PROHIBITED };
    this.refusal ??= admitted === false ? refusal : { ...refusal, until: admitted };
    return false;
  }

  /** Undefined if the name has none yet. */
  addressOf({ isOfTemplate = false, name }: Meaning, mayWait: boolean): string | undefined {
    const address = this.#addresses.addressOf(name, !this.#isLook);
    if (address !== undefined || this.#isLook || this.refusal !== undefined) return address;
    const refusal = { rcode: Rcode.SERVFAIL, extendedError: ExtendedError.NOT_READY };
    this.refusal = mayWait ? { ...refusal, until: this.#addresses.allocate(name, { isOfTemplate }) } : refusal;
    return undefined;
  }
}
