// The name that a direct client asks for, as a question to the resolver. Pure.

import { parseServiceName, type ServiceName } from '../records/names/service-name.ts';
import { selectorOf } from '../resolve/name-selector.ts';
import type { Query } from '../resolve/resolution.ts';
import type { Selector } from '../resolve/selector.ts';

export interface DirectQuery extends Query, ServiceName {
  readonly selector: Selector;
}

/** The result is a text if the name is refused: a sentence that says why. */
export function queryOfName(text: string, domains: readonly string[]): DirectQuery | string {
  const name = parseServiceName(text, domains);
  if (typeof name === 'string') return name;
  if (name.isQuery) return `${text} is a prepared query, which only DNS, the proxy and /v1/query execute`;
  return { ...name, selector: selectorOf(name) };
}
