// One traffic rule of a service as people read it. The dashboard's page uses this file too.

export interface AppliedRule {
  /** The name of a flag, or `split`. */
  readonly name: string;
  readonly value: string;
  /** It comes from the rules of `*`. */
  readonly isInherited: boolean;
}

/** `idle-timeout 5m (from '*'), split canary=5` */
export function appliedRulesText(rules: readonly AppliedRule[]): string {
  return rules.map(({ isInherited, name, value }) => `${name} ${value}${isInherited ? " (from '*')" : ''}`).join(', ');
}
