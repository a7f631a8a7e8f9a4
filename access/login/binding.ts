// Turns the claims of a valid JWT into the links of a token, by the binding rules of its method. Pure.
//
// Worked example: the method maps the claim `app` to `app`. The JWT has `"app": "Web"`. The rule with the
// selector `"app" in value` and the service `${value.app}` gives the service identity `web`.

import { parseFilter } from '../../common/consul/filter-expression.ts';
import { FilterProblem } from '../../common/consul/linear-pattern.ts';
import type { AuthMethod, BindingRule, Token } from '../../registry/records/access/acl-records.ts';
import { isIdentityName, isPolicyName, isRoleName } from '../acl/acl-records.ts';
import type { AclTable } from '../acl/acl-table.ts';
import type { Claims } from './check-claims.ts';
import type { JwtSettings } from './jwt-settings.ts';
import { LoginRefusal, shownClaim } from './login-refusal.ts';

const nameTests: ReadonlyMap<string, (name: string) => boolean> = new Map([
  ['service', isIdentityName],
  ['node', isIdentityName],
  ['role', isRoleName],
  ['policy', isPolicyName],
]);
const variable = /\$\{\s{0,16}value\.([\w.-]{1,256})\s{0,16}\}/g;

/** What selectors see. A claim that the JWT lacks is absent. */
export interface MappedClaims {
  readonly value: Readonly<Record<string, string>>;
  readonly list: Readonly<Record<string, readonly string[]>>;
}

export interface RuleOutcome {
  readonly rule: BindingRule;
  /** `skipped`: the role or policy does not exist. `invalid`: the whole login fails. */
  readonly result: 'unmatched' | 'bound' | 'skipped' | 'invalid';
  /** `binds the service "web"` */
  readonly text: string;
  /** The name of an identity, or the id of a role or policy. */
  readonly target?: string;
}

export type BoundLinks = Pick<Token, 'policies' | 'roles' | 'serviceIdentities' | 'nodeIdentities'>;

type Mappings = Pick<JwtSettings, 'values' | 'lists'>;
type RuleTerms = Pick<BindingRule, 'selector' | 'bindType' | 'bindName'>;

/** Throws a LoginRefusal. */
export function mapClaims(claims: Claims, { lists, values }: Mappings): MappedClaims {
  const mapped = <T>(mapping: Mappings['values'], convert: (claim: unknown, source: string) => T): Record<string, T> =>
    Object.fromEntries(
      Object.entries(mapping).flatMap(([source, target]) => {
        const claim = claimAt(claims, source) ?? undefined;
        return claim === undefined ? [] : [[target, convert(claim, source)]];
      }),
    );
  return {
    value: mapped(values, textOf),
    list: mapped(lists, (claim, source) => [claim].flat().flatMap((item) => textOf(item, source) || [])),
  };
}

/** The field of a rule that no login could use, and why; undefined for a valid rule. */
export function ruleProblem(rule: RuleTerms, { lists, values }: Mappings): readonly [string, string] | undefined {
  const sample: MappedClaims = {
    value: Object.fromEntries(Object.values(values).map((name) => [name, 'any'])),
    list: Object.fromEntries(Object.values(lists).map((name) => [name, []])),
  };
  const matched = matches(rule.selector, sample);
  if (typeof matched === 'string') return ['Selector', matched];
  const isValid = nameTests.get(rule.bindType);
  if (isValid === undefined) return ['BindType', `expected one of ${[...nameTests.keys()].join(', ')}`];
  const name = filledName(rule.bindName, sample, values);
  if (name.includes('${')) return ['BindName', `it can only have \${value.NAME}, with a NAME from ClaimMappings`];
  return isValid(name) ? undefined : ['BindName', `${shownClaim(name)} is not a valid name for a ${rule.bindType}`];
}

/** Whether some claims could make the rule name this role or policy. */
export function mayBind({ bindName }: RuleTerms, name: string): boolean {
  const [start = '', ...rest] = bindName.toLowerCase().split(variable);
  const wanted = name.toLowerCase();
  return rest.length === 0 ? wanted === start : wanted.startsWith(start) && wanted.endsWith(rest.at(-1)!);
}

/** Throws a LoginRefusal. */
export function applyRules(
  table: AclTable,
  { id }: AuthMethod,
  claims: MappedClaims,
  { values }: Mappings,
): readonly RuleOutcome[] {
  // It may bind a role that denies something, and nothing shows whose rule or role it is.
  for (const list of ['bindings', 'roles'] as const) {
    const [lost] = table.unreadable(list);
    if (lost !== undefined) throw new LoginRefusal('rules', `the record ${list}/${lost} of the ACLs cannot be read`);
  }
  const outcomeOf = (rule: BindingRule): Omit<RuleOutcome, 'rule'> => {
    const matched = matches(rule.selector, claims);
    if (typeof matched === 'string') return { result: 'invalid', text: `has a selector that fails: ${matched}` };
    if (!matched) return { result: 'unmatched', text: 'does not match' };
    const name = filledName(rule.bindName, claims, values);
    const subject = `the ${rule.bindType} ${shownClaim(name)}`;
    if (!nameTests.get(rule.bindType)?.(name))
      return { result: 'invalid', text: `names ${subject}, which is not valid` };
    const list = rule.bindType === 'role' ? 'roles' : rule.bindType === 'policy' ? 'policies' : undefined;
    const target = list === undefined ? name : table.named(list, name)?.id;
    if (target === undefined) return { result: 'skipped', text: `names ${subject}, which does not exist` };
    return { result: 'bound', text: `binds ${subject}`, target };
  };
  return table.all('bindings').flatMap((rule) => (rule.method === id ? { rule, ...outcomeOf(rule) } : []));
}

/** Throws a LoginRefusal if a rule is invalid, or if none binds anything. */
export function linksOf(outcomes: readonly RuleOutcome[], datacenter: string): BoundLinks {
  const having = (wanted: RuleOutcome['result']): RuleOutcome | undefined =>
    outcomes.find(({ result }) => result === wanted);
  const culprit = having('invalid') ?? (having('bound') ? undefined : having('skipped'));
  if (culprit !== undefined) throw new LoginRefusal('rules', `binding rule ${culprit.rule.id} ${culprit.text}`);
  if (!having('bound')) throw new LoginRefusal('rules', 'no binding rule matches the claims of the JWT');
  const targets = (type: string): string[] => [
    ...new Set(outcomes.flatMap(({ rule, target }) => (rule.bindType === type ? (target ?? []) : []))),
  ];
  return {
    policies: targets('policy'),
    roles: targets('role'),
    serviceIdentities: targets('service').map((name) => ({ name, datacenters: [] })),
    nodeIdentities: targets('node').map((name) => ({ name, datacenter })),
  };
}

/** Text if the selector cannot be evaluated. */
function matches(selector: string, claims: MappedClaims): boolean | string {
  try {
    return selector === '' || parseFilter(selector)(claims);
  } catch (error) {
    if (error instanceof FilterProblem) return error.message;
    throw error;
  }
}

/** A variable that the method does not map stays, which makes the name invalid. Only ASCII letters are lowered. */
function filledName(template: string, { value }: MappedClaims, mapping: Mappings['values']): string {
  return template.replace(variable, (whole, name: string) => {
    if (!Object.values(mapping).includes(name)) return whole;
    return Object.hasOwn(value, name) ? value[name]!.replace(/[A-Z]/g, (letter) => letter.toLowerCase()) : '';
  });
}

/** `source` is the name of a claim, or a JSON pointer (RFC 6901). */
function claimAt(claims: Claims, source: string): unknown {
  const unescaped = (part: string): string => part.replaceAll('~1', '/').replaceAll('~0', '~');
  const path = source.startsWith('/') ? source.slice(1).split('/').map(unescaped) : [source];
  const isField = (value: unknown, name: string): value is Claims =>
    typeof value === 'object' && value !== null && Object.prototype.propertyIsEnumerable.call(value, name);
  return path.reduce<unknown>((value, name) => (isField(value, name) ? value[name] : undefined), claims);
}

/** As in Consul, a number loses its fraction. */
function textOf(claim: unknown, source: string): string {
  if (typeof claim === 'number' && Number.isFinite(claim)) return BigInt(Math.trunc(claim)).toString();
  if (typeof claim === 'string' || typeof claim === 'boolean') return String(claim);
  throw new LoginRefusal('claims', `the claim ${shownClaim(source)} is not text, a number or a boolean`);
}
