// The client of one request under Consul's ACLs. Each question is decided by the rules of that moment, so
// a request that has waited gets no more than a new one would.

import type { Context } from 'koa';
import { type Access, fullAccess } from '../../access/acl/access.ts';
import { anonymousToken } from '../../access/acl/acl-records.ts';
import type { Holder, HostAcls } from '../../access/acl/host-acls.ts';
import { type Need, needText, type Rights } from '../../access/acl/rights.ts';
import type { FilteredRead, RightsStamp } from '../../access/acl/rights-indexes.ts';
import { hiddenSecret, hiddenSecretText } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { Refusal } from '../refusal.ts';
import type { Permit } from '../sources/local-needs.ts';

/** Clients look for this text. */
export const unknownToken = 'ACL not found';
export const unknownSecret = (secret: string | undefined): string =>
  secret === hiddenSecret ? `${unknownToken}: ${hiddenSecretText}` : unknownToken;
export const filteredHeader = 'X-Consul-Results-Filtered-By-ACLs';

export interface CallerOptions {
  /** Undefined for a port without ACLs. */
  readonly acls: HostAcls | undefined;
  readonly secret: string | undefined;
  /** The `Token` of a prepared query, which counts instead of the secret. */
  readonly queryToken?: string;
  /** Those of a token in the host's token file. */
  readonly localRights: Rights | undefined;
  /** The route, for reports. */
  readonly via: string;
}

export class Caller {
  /** A route that decides by itself has done so. */
  hasAsked = false;
  readonly #options: CallerOptions;

  constructor(options: CallerOptions) {
    this.#options = options;
  }

  /** Undefined for an unknown secret, and for a token of the host's file. */
  get holder(): Holder | undefined {
    const { acls, queryToken, secret } = this.#options;
    return queryToken === undefined ? acls?.holderOf(secret) : acls?.holderWith(queryToken);
  }

  get access(): Access {
    const { acls, localRights, via } = this.#options;
    if (!acls?.isOn) return fullAccess;
    const { holder } = this;
    return acls.accessOf(holder, via, holder?.rights ?? localRights);
  }

  /** Whose rights count for the result of a prepared query with this `Token`. */
  executing(queryToken: string): Caller {
    const isOther = this.#options.acls?.isDelegating(queryToken);
    return isOther ? new Caller({ ...this.#options, queryToken, localRights: undefined }) : this;
  }

  /** The index of an answer that is filtered for this caller. It also increases when its rights change. */
  indexOf(read: FilteredRead): number {
    return this.#options.acls?.indexOf(this.#options.secret, read) ?? read.index;
  }

  /** Undefined if ACLs were never enabled. */
  get stamp(): RightsStamp | undefined {
    const { acls, queryToken, secret } = this.#options;
    const stamp = acls?.stampOf(secret);
    if (queryToken === undefined || !this.access.isEnforced) return stamp;
    return stamp && { ...stamp, rights: String(this.holder?.rights.digest) };
  }

  /** For what asks the cluster anyway. Rejects with a Refusal. */
  async whenKnown(): Promise<void> {
    await this.#options.acls?.rules.whenKnown().catch((error: unknown) => {
      throw new Refusal(500, `the cluster did not carry out the request: ${messageOf(error)}`);
    });
  }

  /** Throws a Refusal if the secret is unknown, or a need is not met. */
  readonly permit: Permit = (...needs) => {
    const denial = this.denial(...needs);
    if (denial !== undefined) throw new Refusal(403, denial);
  };

  denial(...needs: readonly Need[]): string | undefined {
    const { access } = this;
    this.hasAsked = true;
    if (access.mode === 'unread') throw new Refusal(500, 'this host has not read the ACLs from its cluster yet');
    const lack = access.lack(...needs);
    if (typeof lack === 'string') return unknownSecret(this.#options.secret);
    return lack && `Permission denied: ${nameOf(this.holder)} lacks permission ${needText(lack)}`;
  }

  /** The access for one answer. Throws a Refusal if the secret is unknown. */
  view(): Access {
    this.permit();
    return this.access;
  }

  /** The rows that the caller may see; the same array if those are all. Marks the answer as Consul does. */
  visible<Row>(context: Context, rows: readonly Row[], needOf: (row: Row) => Need): readonly Row[] {
    const view = this.view();
    const kept = view === fullAccess ? rows : rows.filter((row) => view.sees(needOf(row)));
    if (kept.length === rows.length) return rows;
    this.markFiltered(context);
    return kept;
  }

  /** Strangers do not learn that there is something. */
  markFiltered(context: Context): void {
    if (this.access.isEnforced && this.holder?.token.id !== anonymousToken.id) context.set(filteredHeader, 'true');
  }
}

function nameOf(holder: Holder | undefined): string {
  if (holder === undefined) return "the token of this host's file";
  return holder.token.id === anonymousToken.id ? 'anonymous token' : `token with AccessorID '${holder.token.id}'`;
}

/** For a request that turns out to need the cluster. Rejects with a Refusal. */
export async function confirmOldAcls(context: Context): Promise<void> {
  await (context.state as { readonly confirmAcls?: () => Promise<void> }).confirmAcls?.();
}

/** The guard of the route has set it. */
export function callerOf(context: Context): Caller {
  return (context.state as { readonly caller: Caller }).caller;
}
