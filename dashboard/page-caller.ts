// Who asks through the page, as the agent or the core node that serves it has found out.

import type { Access } from '../access/acl/access.ts';
import type { Need } from '../access/acl/rights.ts';
import type { Holder } from '../common/runtime/limits/fair-share.ts';
import type { Call } from '../common/wire/api/call.ts';
import type { Service } from '../common/wire/api/generated/service.ts';
import type { KeyAccess } from '../registry/kv/key-access.ts';

export interface ActionAccess {
  readonly service: Pick<Service, 'range' | 'txn' | 'leaseGrant'>;
  call(): Call;
}

/** What the client of a page may see and do. */
export interface PageCaller extends KeyAccess, ActionAccess {
  /** It has the rights of this process, so a route must ask `access` first. */
  readonly service: Service;
  readonly mayWrite: boolean;
  /** For the journal: `somebody at 10.0.0.7`. */
  readonly name: string;
  /** For the limits of views and pages: the address, and then the token or user. */
  readonly holder: Holder;
  /** Who has signed in. */
  readonly person?: string | undefined;
  /** See `Hello.account`. */
  readonly account?: string | undefined;
  /** By the rules of this moment. */
  access(): Access;
  /** Throws an ApiError unless all needs are met. */
  permit(...needs: readonly Need[]): void;
  /** For what asks the cluster anyway: resolves when the rules are those of the cluster. */
  whenCurrent(): Promise<void>;
  /** Calls `review` whenever those may have changed, until the returned function is called. */
  readonly onRightsChange?: (review: () => void) => () => void;
  /**
   * Rejects with the reason if it may no longer read the registry. For ports that do not learn when
   * a right ends: an open page is asked about every few seconds.
   */
  readonly check?: () => Promise<void>;
}
