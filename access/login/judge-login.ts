// Decides a login, for hosts and for `acl explain`: which links its token gets, or which check has failed.
// It keeps a verifier, and so the issuer's keys, for as long as a method keeps its settings.

import { FieldProblem } from '../../common/consul/json-fields.ts';
import type { Clock } from '../../common/runtime/clock.ts';
import type { AuthMethod } from '../../registry/records/access/acl-records.ts';
import type { AclTable } from '../acl/acl-table.ts';
import { applyRules, type BoundLinks, linksOf, type MappedClaims, mapClaims, type RuleOutcome } from './binding.ts';
import type { FetchKeys } from './fetch-keys.ts';
import { readJwtSettings } from './jwt-settings.ts';
import { JwtVerifier } from './jwt-verifier.ts';
import { LoginRefusal, shownClaim } from './login-refusal.ts';

/** How far the login has come. */
interface Findings {
  claims?: MappedClaims;
  outcomes?: readonly RuleOutcome[];
}

export type Judgement = Readonly<Findings> &
  (
    | { readonly refusal: LoginRefusal }
    | { readonly method: AuthMethod; readonly links: BoundLinks; readonly subject: string }
  );

export interface LoginJudgeOptions {
  /** The ACLs of this moment. */
  readonly table: () => AclTable;
  readonly datacenter: string;
  readonly clock: Clock;
  readonly fetchKeys: FetchKeys;
}

export class LoginJudge {
  readonly #options: LoginJudgeOptions;
  /** By the id of the method. */
  readonly #verifiers = new Map<string, { readonly config: string; readonly verifier: JwtVerifier }>();

  constructor(options: LoginJudgeOptions) {
    this.#options = options;
  }

  async judge(methodName: string, jwt: string): Promise<Judgement> {
    const { datacenter, table } = this.#options;
    const findings: Findings = {};
    try {
      const verifier = this.#verifierOf(this.#methodNamed(methodName));
      const claims = await verifier.verify(jwt);
      // The ACLs may have changed during the wait for the issuer.
      const method = this.#methodNamed(methodName);
      if (this.#verifierOf(method) !== verifier) throw new LoginRefusal('method', 'the method has just changed');
      findings.claims = mapClaims(claims, verifier.settings);
      findings.outcomes = applyRules(table(), method, findings.claims, verifier.settings);
      const subject = typeof claims.sub === 'string' ? claims.sub : '';
      return { ...findings, method, links: linksOf(findings.outcomes, datacenter), subject };
    } catch (error) {
      if (error instanceof LoginRefusal) return { ...findings, refusal: error };
      throw error;
    }
  }

  #methodNamed(name: string): AuthMethod {
    const method = this.#options.table().named('methods', name);
    if (method === undefined) throw new LoginRefusal('method', `auth method ${shownClaim(name)} not found`);
    return method;
  }

  #verifierOf(method: AuthMethod): JwtVerifier {
    const { clock, fetchKeys, table } = this.#options;
    const [known, config] = [this.#verifiers.get(method.id), JSON.stringify(method.config)];
    if (known?.config === config) return known.verifier;
    for (const id of this.#verifiers.keys()) if (table().get('methods', id) === undefined) this.#verifiers.delete(id);
    try {
      const verifier = new JwtVerifier(readJwtSettings(method.config), clock, fetchKeys);
      this.#verifiers.set(method.id, { config, verifier });
      return verifier;
    } catch (error) {
      throw error instanceof FieldProblem ? new LoginRefusal('method', `the method's ${error.message}`) : error;
    }
  }
}
