// The one decision of Consul's ACLs: whether a set of rules allows something. Pure.
//
// Among rules with the same kind and label, `deny` beats `write`, then `list`, then `read`. An exact rule
// decides, or else the longest prefix. Without a rule, the answer is no.
//
// Worked example: `key_prefix "app/"` write, `key_prefix "app/secret/"` deny, `key "app/secret/a"` read.
// `app/x` may be written, `app/secret/a` read, `app/secret/b` neither, and the tree `app/` not deleted.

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

  constructor(grants: Iterable<Grant>) {
    for (const grant of grants) {
      const rules = this.#kinds.get(grant.kind) ?? { exact: new Map(), prefixes: new Map(), lengths: [] };
      this.#kinds.set(grant.kind, rules);
      const byLabel = grant.isPrefix ? rules.prefixes : rules.exact;
      const other = byLabel.get(grant.label);
      if (other === undefined || rank(grant.level) > rank(other.level)) byLabel.set(grant.label, grant);
    }
    for (const rules of this.#kinds.values()) {
      rules.lengths = [...new Set(Array.from(rules.prefixes.keys(), ({ length }) => length))].sort((a, b) => b - a);
    }
    this.readsAllServices = this.decide(toReadAll('service')).isAllowed;
    this.readsAllNodes = this.decide(toReadAll('node')).isAllowed;
  }

  decide(need: Need): Decision {
    const rule = this.#ruleFor(need);
    const decision = { isAllowed: rule !== undefined && allows(rule, need), rule };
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
    if (!isTree) return rules.exact.get(label) ?? longestPrefix(rules, label);
    const above = longestPrefix(rules, label);
    if (above === undefined || !allows(above, need)) return above;
    const below = [...rules.exact.values(), ...rules.prefixes.values()];
    return below.find((rule) => rule.label.startsWith(label) && !allows(rule, need)) ?? above;
  }
}

/** As in Consul's messages: `'key:read' on "app/x"`. */
export function needText({ isTree, kind, label, level }: Need): string {
  const permission = `'${kind}:${level}'`;
  if (isTree) return `${permission} on ${label === '' ? 'all' : `all below ${JSON.stringify(label)}`}`;
  return singleKinds.some((each) => each === kind) ? permission : `${permission} on ${JSON.stringify(label)}`;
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
