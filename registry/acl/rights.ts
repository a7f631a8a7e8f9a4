// The one decision of Consul's ACLs: whether a set of rules allows something. Pure.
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
import { labelOfService, labelStart } from '../model/dns-label.ts';

export const labelledKinds = ['agent', 'event', 'key', 'node', 'query', 'service', 'session'] as const;
/** Their label is empty. */
export const singleKinds = ['acl', 'keyring', 'mesh', 'operator', 'peering'] as const;
export type Kind = (typeof labelledKinds)[number] | (typeof singleKinds)[number];

/** In the order in which one beats the other. */
export const levels = ['read', 'list', 'write', 'deny'] as const;
export type Level = (typeof levels)[number];

export interface Rule {
  readonly kind: Kind;
  readonly label: string;
  readonly isPrefix: boolean;
  readonly level: Level;
  /** In the text of its policy. */
  readonly line?: number;
}

export interface Grant extends Rule {
  /** For people: `policy "app" of role "web"`. */
  readonly from: string;
}

export interface Need {
  readonly kind: Kind;
  readonly label: string;
  readonly level: Exclude<Level, 'deny'>;
  /** It is needed for every label that begins with this one. */
  readonly isTree?: boolean;
  /** Reading any one label of the kind is enough. */
  readonly isAny?: boolean;
  /** This would do as well. */
  readonly orElse?: Need;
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

export const toRead = (kind: Kind, label = ''): Need => ({ kind, label, level: 'read' });
export const toWrite = (kind: Kind, label = ''): Need => ({ kind, label, level: 'write' });
export const toReadAll = (kind: Kind): Need => ({ ...toRead(kind), isTree: true });

export class Rights {
  /** Whether nothing is hidden from a reader of the catalog. */
  readonly readsAllServices: boolean;
  readonly readsAllNodes: boolean;
  readonly #kinds = new Map<Kind, RulesOfKind>();
  /** The rules for services by their DNS labels. */
  readonly #lookalikes = noRules();
  #deniesService = false;
  #digest: string | undefined;

  constructor(grants: Iterable<Grant>) {
    for (const grant of grants) {
      const rules = this.#kinds.get(grant.kind) ?? noRules();
      this.#kinds.set(grant.kind, rules);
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
    const rules = (): Rule[] =>
      [...this.#kinds.values()].flatMap((it) => [...it.exact.values(), ...it.prefixes.values()]);
    this.#digest ??= hash(
      'sha256',
      JSON.stringify(
        rules()
          .map((it) => [it.kind, it.level, it.isPrefix, it.label].join())
          .sort(),
      ),
    );
    return this.#digest;
  }

  decide(need: Need): Decision {
    const rule = this.#ruleFor(need);
    const decision = {
      isAllowed: need.isAny ? this.readsAny(need.kind) : rule !== undefined && allows(rule, need),
      rule,
    };
    const other = decision.isAllowed || need.orElse === undefined ? undefined : this.decide(need.orElse);
    return other?.isAllowed ? other : decision;
  }

  /** Whether some rule lets it read something of this kind. */
  readsAny(kind: Kind): boolean {
    const { exact, prefixes } = this.#kinds.get(kind) ?? {};
    return [...(exact?.values() ?? []), ...(prefixes?.values() ?? [])].some(({ level }) => level !== 'deny');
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
    const below = [...rules.exact.values(), ...rules.prefixes.values()];
    return below.find((rule) => rule.label.startsWith(label) && !allows(rule, need)) ?? above;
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
