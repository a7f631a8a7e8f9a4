// The way out for the operator of a core node whose log or state store is damaged.

export const damageAdvice = 'replace this core node: see docs/runbooks/replace-core-node.md';
