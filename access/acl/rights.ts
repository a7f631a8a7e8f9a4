// Whether a set of rules of Consul's ACLs allows something. access.ts says what follows from that. Pure.
//
// Among rules with the same kind and label, `deny` beats `write`, then `list`, then `read`. An exact rule
// decides, or else the longest prefix. Without a rule, the answer is no.
//
// The catalog and DNS take `DB` for `db`, and `a/b` for `a-b`. So a rule that forbids something for a service
// also forbids it for these other spellings. Only the spelling of a rule allows anything. Consul compares bytes.
//
// Worked example: `key_prefix "app/"` write, `key_prefix "app/secret/"` deny, `key "app/secret/a"` read.
// `app/x` may be written, `app/secret/a` read, `app/secret/b` neither, and the tree `app/` not deleted.

import { hash } from 'node:crypto';
import { type Kind, type Level, levels, type Rule, singleKinds } from '../../registry/records/access/acl-records.ts';
import { labelOfService, labelStart } from '../../registry/records/names/dns-label.ts';
import { datacenterLimits } from '../../registry/records/routing/datacenter-record.ts';

export interface Grant extends Rule {
  /** For people: `policy "app" of role "web"`. */
  readonly from: string;
  /** Where it is valid. Absent or empty for everywhere. */
  readonly datacenters?: readonly string[];
}

export interface Need {
  readonly kind: Kind;
  readonly label: string;
  readonly level: Exclude<Level, 'deny'>;
  /** It is needed for every label that begins with this one. */
  readonly isTree?: boolean;
  /** Any one label of the kind is enough. */
  readonly isAny?: boolean;
  /** This would do as well. */
  readonly orElse?: Need;
  /** The place that is read. Default: the own one. */
  readonly datacenter?: string | undefined;
  /** The same need under etcd's permissions: a key in latin1, or all or any keys with this prefix. */
  readonly stored?: { readonly level: 'read' | 'write'; readonly key: string; readonly below?: 'all' | 'any' };
}

/** What a credential allows: the policies of a token, or the permissions of a user. */
export interface Rules {
  /** Equal for rules that show the same part of the registry. */
  readonly digest: string;
  decide(need: Need): Pick<Decision, 'isAllowed'>;
  /** Whether a reader of that catalog gets all services and nodes. */
  showsAll(datacenter?: string): boolean;
  /** For people: the names and prefixes of the keys that some rule lets it write. None if a rule has all. */
  writableKeys?(): readonly string[];
}

export interface Decision {
  readonly isAllowed: boolean;
  /** Undefined if no rule applies. */
  readonly rule: Grant | undefined;
}

interface RulesOfKind {
  readonly exact: Map<string, Grant>;
  readonly prefixes: Map<string, Grant>;
  /** Those of the prefixes, the longest first. */
  lengths: readonly number[];
}

export const toRead = (kind: Kind, label = '', datacenter?: string): Need =>
  datacenter === undefined ? { kind, label, level: 'read' } : { kind, label, level: 'read', datacenter };
export const toWrite = (kind: Kind, label = ''): Need => ({ kind, label, level: 'write' });
export const toReadAll = (kind: Kind): Need => ({ ...toRead(kind), isTree: true });
export const toReadAny = (kind: Kind): Need => ({ ...toRead(kind), isAny: true });
export const wholeCatalog: readonly Need[] = [toReadAll('service'), toReadAll('node')];

export class Rights implements Rules {
  /** In the own datacenter. */
  readonly readsAllServices: boolean;
  readonly readsAllNodes: boolean;
  readonly #datacenter: string;
  /** What counts in other datacenters; undefined if that is the same as here. */
  readonly #abroad: readonly Grant[] | undefined;
  readonly #elsewhere = new Map<string, Rights>();
  readonly #kinds = new Map<Kind, RulesOfKind>();
  /** The rules for services by their DNS labels. */
  readonly #lookalikes = noRules();
  #deniesService = false;
  #digest: string | undefined;

  /** `abroad` takes the place of `grants` outside of `datacenter`. */
  constructor(grants: Iterable<Grant>, datacenter = '', abroad?: readonly Grant[]) {
    const all = [...grants];
    this.#datacenter = datacenter.toLowerCase();
    this.#abroad = abroad ?? (all.some(({ datacenters }) => datacenters?.length) ? all : undefined);
    for (const grant of all) {
      if (grant.datacenters?.length && !grant.datacenters.some((it) => it.toLowerCase() === this.#datacenter)) continue;
      const rules = this.#kinds.getOrInsertComputed(grant.kind, () => noRules());
      addRule(rules, grant.label, grant);
      if (grant.kind !== 'service') continue;
      const label = grant.isPrefix ? labelStart(grant.label) : labelOfService(grant.label);
      if (label !== '' || grant.label === '') addRule(this.#lookalikes, label, grant);
      this.#deniesService ||= grant.level === 'deny';
    }
    for (const rules of [...this.#kinds.values(), this.#lookalikes]) {
      rules.lengths = [...new Set(Array.from(rules.prefixes.keys(), ({ length }) => length))].sort((a, b) => b - a);
    }
    this.readsAllServices = this.decide(toReadAll('service')).isAllowed;
    this.readsAllNodes = this.decide(toReadAll('node')).isAllowed;
  }

  /** Equal for rights that decide the same, whichever policies they are from. */
  get digest(): string {
    const texts = (grants: readonly Grant[] = []): string[] =>
      grants.map((it) => JSON.stringify([it.kind, it.level, it.isPrefix, it.label, it.datacenters ?? []])).sort();
    const here = (): Grant[] => [...this.#kinds.values()].flatMap(grantsIn);
    this.#digest ??= hash('sha256', `${texts(here())} ${this.#abroad && texts(this.#abroad)}`);
    return this.#digest;
  }

  decide(need: Need): Decision {
    const place = this.#in(need.datacenter);
    const rule = need.isAny
      ? grantsIn(place.#kinds.get(need.kind)).find((it) => allows(it, need))
      : place.#ruleFor(need);
    const decision = { isAllowed: rule !== undefined && allows(rule, need), rule };
    const other = decision.isAllowed || need.orElse === undefined ? undefined : place.decide(need.orElse);
    return other?.isAllowed ? other : decision;
  }

  showsAll(datacenter?: string): boolean {
    const { readsAllNodes, readsAllServices } = this.#in(datacenter);
    return readsAllServices && readsAllNodes;
  }

  writableKeys(): readonly string[] {
    const labels = grantsIn(this.#kinds.get('key')).flatMap(({ label, level }) => (level === 'write' ? label : []));
    return labels.includes('') ? [] : labels.sort();
  }

  #in(datacenter: string | undefined): Rights {
    const name = this.#abroad && datacenter?.toLowerCase();
    if (!name || name === this.#datacenter) return this;
    // Clients can name any datacenter.
    if (this.#elsewhere.size > datacenterLimits.count) this.#elsewhere.clear();
    if (!this.#elsewhere.has(name)) this.#elsewhere.set(name, new Rights(this.#abroad!, name));
    return this.#elsewhere.get(name)!;
  }

  #ruleFor(need: Need): Grant | undefined {
    const { isTree, kind, label } = need;
    const rules = this.#kinds.get(kind);
    if (rules === undefined) return undefined;
    if (!isTree) {
      const own = rules.exact.get(label) ?? longestPrefix(rules, label);
      return own !== undefined && kind === 'service' && allows(own, need) ? this.#unlessLookalike(own, need) : own;
    }
    const above = longestPrefix(rules, label);
    if (above === undefined || !allows(above, need)) return above;
    return grantsIn(rules).find((rule) => rule.label.startsWith(label) && !allows(rule, need)) ?? above;
  }

  /** `own` allows the name as it is spelled. */
  #unlessLookalike(own: Grant, need: Need): Grant | undefined {
    if (need.level === 'read' && !this.#deniesService) return own;
    const [name, label] = [need.label, labelOfService(need.label)];
    const other = this.#lookalikes.exact.get(label) ?? longestPrefix(this.#lookalikes, labelStart(name));
    // A rule that fits the spelling too has already lost against `own`.
    const isNew = other !== undefined && !(other.isPrefix ? name.startsWith(other.label) : name === other.label);
    if (isNew && !allows(other, need)) return other;
    // The prefix `team-` fits the name `team-`, whose instances would be those of `team` in DNS.
    const isOutside = need.level === 'write' && own.isPrefix && labelStart(own.label).startsWith(`${label}-`);
    return isOutside ? this.#ruleFor({ ...need, label }) : own;
  }
}

/** As in Consul's messages: `'key:read' on "app/x"`. */
export function needText({ isAny, isTree, kind, label, level }: Need): string {
  const permission = `'${kind}:${level}'`;
  if (isAny) return `${permission} on any`;
  if (isTree) return `${permission} on ${label === '' ? 'all' : `all below ${JSON.stringify(label)}`}`;
  return singleKinds.some((each) => each === kind) ? permission : `${permission} on ${JSON.stringify(label)}`;
}

function noRules(): RulesOfKind {
  return { exact: new Map(), prefixes: new Map(), lengths: [] };
}

function grantsIn({ exact, prefixes } = noRules()): Grant[] {
  return [...exact.values(), ...prefixes.values()];
}

function addRule({ exact, prefixes }: RulesOfKind, label: string, grant: Grant): void {
  const byLabel = grant.isPrefix ? prefixes : exact;
  const other = byLabel.get(label);
  if (other === undefined || rank(grant.level) > rank(other.level)) byLabel.set(label, grant);
}

function rank(level: Level): number {
  return levels.indexOf(level);
}

function allows({ level }: Rule, need: Need): boolean {
  return level !== 'deny' && rank(level) >= rank(need.level);
}

function longestPrefix({ lengths, prefixes }: RulesOfKind, label: string): Grant | undefined {
  for (const length of lengths) {
    const rule = length <= label.length ? prefixes.get(label.slice(0, length)) : undefined;
    if (rule !== undefined) return rule;
  }
  return undefined;
}
