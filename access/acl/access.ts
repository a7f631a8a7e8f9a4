// The one decision about what a client may see and do. The API, DNS, metrics, events, commands and both kinds
// of dashboard find out who their client is, and then ask only this. DESIGN.md has the rules. Pure.

import type { AclMode } from '../../registry/records/nodes/acl-report.ts';
import type { Need, Rules } from './rights.ts';

export interface AccessFacts {
  /** `unread`: rules are in use, and this process does not have them. */
  readonly mode: AclMode | 'unread';
  /** Undefined for a credential that nobody knows. */
  readonly rules: Rules | undefined;
  readonly report?: ((lack: Lack, wasEnforced: boolean) => void) | undefined;
}

export type Lack = Need | 'a known token';

/** It serves for one answer, because rules and credentials change. */
export interface Access extends Pick<AccessFacts, 'mode' | 'rules'> {
  readonly isEnforced: boolean;
  /** Nothing can be decided for this client, so it gets an error and not an empty answer. */
  readonly isRefused: boolean;
  /** `sees` has left something out, or would have. */
  readonly hasHidden: boolean;
  /** Whether the rules allow it, whatever the mode. */
  has(need: Need): boolean;
  /** Whether the client would get it. This reports nothing. */
  may(need: Need): boolean;
  /** Like `may`, for a row of an answer. */
  sees(need: Need): boolean;
  /** Like `may`, for a whole request: reports what is missing, and returns it if the request is refused. */
  lack(...needs: readonly Need[]): Lack | undefined;
}

export function accessOf({ mode, report, rules: known }: AccessFacts): Access {
  const rules = mode === 'unread' ? undefined : known;
  const isEnforced = mode === 'enforce' || mode === 'unread';
  const has = (need: Need): boolean => rules?.decide(need).isAllowed === true;
  // Otherwise, everybody could change the rules while they are only logged.
  const binds = ({ kind }: Need): boolean => isEnforced || (mode === 'log-only' && kind === 'acl');
  const access = {
    mode,
    rules,
    isEnforced,
    isRefused: isEnforced && rules === undefined,
    hasHidden: false,
    has,
    may: (need: Need): boolean => !binds(need) || has(need),
    sees(need: Need): boolean {
      if (mode === 'off' || has(need)) return true;
      // Leaving rows out is normal, so it is reported only before it begins.
      if (!access.hasHidden && !isEnforced && rules !== undefined) report?.(need, false);
      access.hasHidden = true;
      return !binds(need);
    },
    lack(...needs: readonly Need[]): Lack | undefined {
      if (mode === 'off') return undefined;
      const lack = rules === undefined ? 'a known token' : needs.find((need) => !has(need));
      const isBound = isEnforced || needs.some(binds);
      if (lack !== undefined) report?.(lack, isBound);
      return isBound ? lack : undefined;
    },
  };
  return access;
}

export const fullAccess: Access = accessOf({ mode: 'off', rules: undefined });
