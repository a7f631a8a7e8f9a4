// The client of one request under Consul's ACLs. Each question is decided by the rules of that moment, so
// a request that has waited gets no more than a new one would.

import type { Context } from 'koa';
import { hiddenSecret, hiddenSecretText } from '../../common/consul/consul-api.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { anonymousToken } from '../../registry/acl/acl-records.ts';
import type { Holder, HostAcls } from '../../registry/acl/host-acls.ts';
import { type Need, needText, Rights, toRead } from '../../registry/acl/rights.ts';
import type { FilteredRead, RightsStamp } from '../../registry/acl/rights-indexes.ts';
import { idOf, seesEverything } from '../../registry/acl/sight.ts';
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

/** What one answer may show. */
export interface View {
  sees(need: Need): boolean;
  /** Equal for callers that get the same answers from the catalog. */
  readonly key: string;
  /** Something was left out, or would have been. */
  readonly hasHidden: boolean;
}

const noRights = new Rights([]);
const wholeView: View = { sees: () => true, key: '', hasHidden: false };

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
    if (queryToken === undefined || acls?.rules.mode !== 'enforce') return stamp;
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
    const { acls, via } = this.#options;
    this.hasAsked = true;
    if (acls === undefined || acls.rules.mode === 'off') return undefined;
    const { holder, rights } = this.#identify(acls);
    const lacking = rights && needs.find((need) => !rights.decide(need).isAllowed);
    if (rights !== undefined && lacking === undefined) return undefined;
    // Otherwise, everybody could change the rules while they are only logged.
    const isAboutAcls = needs.some(({ kind }) => kind === 'acl');
    if (!acls.deny(holder, lacking, via, isAboutAcls)) return undefined;
    return lacking === undefined
      ? unknownSecret(this.#options.secret)
      : `Permission denied: ${nameOf(holder)} lacks permission ${needText(lacking)}`;
  }

  /** Whether the rules allow it, in any mode, and without a report. */
  may(need: Need): boolean {
    const { acls } = this.#options;
    return acls !== undefined && this.#identify(acls).rights?.decide(need).isAllowed === true;
  }

  /** Whether `view` would throw. For code that runs outside of the request. */
  get isRefused(): boolean {
    const { acls, localRights } = this.#options;
    if (acls?.rules.mode !== 'enforce') return false;
    return acls.rules.knowledge === 'missing' || (this.holder?.rights ?? localRights) === undefined;
  }

  /** Those that are enforced for this caller, if they hide a part of the catalog. */
  get partialRights(): Rights | undefined {
    const { acls } = this.#options;
    if (acls?.rules.mode !== 'enforce') return undefined;
    const rights = this.holder?.rights ?? this.#options.localRights ?? noRights;
    return seesEverything(rights) ? undefined : rights;
  }

  /** Whether nothing would be left out of an answer about these services, or about all. */
  seesAll(services: readonly string[] | undefined): boolean {
    const { acls } = this.#options;
    if (acls === undefined || acls.rules.mode === 'off') return true;
    if (acls.rules.knowledge === 'missing') return false;
    const { rights } = this.#identify(acls);
    if (rights === undefined || !rights.readsAllNodes) return false;
    return rights.readsAllServices || services?.every((it) => rights.decide(toRead('service', it)).isAllowed) === true;
  }

  /** Throws a Refusal if the secret is unknown. */
  view(): View {
    const { acls, via } = this.#options;
    this.hasAsked = true;
    if (acls === undefined || acls.rules.mode === 'off') return wholeView;
    const { holder, rights } = this.#identify(acls);
    if (rights === undefined) {
      this.permit();
      return wholeView;
    }
    const isEnforced = acls.rules.mode === 'enforce';
    const view = {
      key: seesEverything(rights) ? '' : `${acls.rules.mode} ${idOf(rights)}`,
      hasHidden: false,
      sees(need: Need): boolean {
        if (rights.decide(need).isAllowed) return true;
        // Leaving rows out is normal, so it is reported only before it begins.
        if (!view.hasHidden && !isEnforced) acls.deny(holder, need, via);
        view.hasHidden = true;
        return !isEnforced;
      },
    };
    return view;
  }

  /** The rows that the caller may see; the same array if those are all. Marks the answer as Consul does. */
  visible<Row>(context: Context, rows: readonly Row[], needOf: (row: Row) => Need): readonly Row[] {
    const view = this.view();
    const kept = view === wholeView ? rows : rows.filter((row) => view.sees(needOf(row)));
    if (kept.length === rows.length) return rows;
    this.markFiltered(context);
    return kept;
  }

  /** Strangers do not learn that there is something. */
  markFiltered(context: Context): void {
    const isEnforced = this.#options.acls?.rules.mode === 'enforce';
    if (isEnforced && this.holder?.token.id !== anonymousToken.id) context.set(filteredHeader, 'true');
  }

  #identify(acls: HostAcls): { readonly holder: Holder | undefined; readonly rights: Rights | undefined } {
    if (acls.rules.knowledge === 'missing')
      throw new Refusal(500, 'this host has not read the ACLs from its cluster yet');
    const { holder } = this;
    return { holder, rights: holder?.rights ?? this.#options.localRights };
  }
}

function nameOf(holder: Holder | undefined): string {
  if (holder === undefined) return "the token of this host's file";
  return holder.token.id === anonymousToken.id ? 'anonymous token' : `token with AccessorID '${holder.token.id}'`;
}

/** The guard of the route has set it. */
export function callerOf(context: Context): Caller {
  return (context.state as { readonly caller: Caller }).caller;
}
