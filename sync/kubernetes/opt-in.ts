// Whether a Service is synced. Pure. The first that says something decides: its own annotation,
// --namespaces, the annotation of its namespace, and --all.

import { type Inquiry, wantsSync } from './annotations.ts';
import type { Annotations, KubeService } from './objects.ts';

/** `namespace`: only the annotation of its namespace asks for it. */
export type OptIn = 'direct' | 'namespace';

/** Instances record a `namespace`, so that they stay while the namespaces cannot be read. */
export const optInMetaKey = 'external-k8s-opt-in';

const systemNamespaces: readonly string[] = ['kube-system', 'kube-public'];

export interface OptInSettings {
  readonly all: boolean;
  readonly namespaces: readonly string[];
}

export interface OptInFacts extends OptInSettings {
  /** The annotations of the Service's namespace, or why they are not known. */
  readonly namespace: Annotations | 'unread' | 'denied';
}

/** Undefined if it is not synced. */
export function optInOf(service: KubeService, facts: OptInFacts, inquiry: Inquiry): OptIn | undefined {
  const direct = (isSynced: boolean): OptIn | undefined => (isSynced ? 'direct' : undefined);
  const own = wantsSync(service.annotations, inquiry);
  if (service.type === 'ExternalName') {
    // It may point at this registry.
    if (own) inquiry.problems.push('a Service of the type ExternalName is not synced');
    return undefined;
  }
  if (own !== undefined) return direct(own);
  if (facts.namespaces.includes(service.namespace)) return 'direct';
  const byDefault = facts.all && !systemNamespaces.includes(service.namespace);
  if (typeof facts.namespace === 'string') {
    const registered = inquiry.registered();
    if (registered?.meta[optInMetaKey] === 'namespace') return 'namespace';
    return direct(byDefault && (registered !== undefined || facts.namespace === 'denied'));
  }
  const problems: string[] = [];
  const inherited = wantsSync(facts.namespace, { ...inquiry, problems });
  inquiry.problems.push(...problems.map((text) => `on its namespace, ${text}`));
  return inherited && !byDefault ? 'namespace' : direct(inherited ?? byDefault);
}
