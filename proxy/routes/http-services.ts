// Whether the clients of a virtual address are served request by request. Only the registrations
// decide that, never the first bytes of a client. Pure.

import type { Selection } from '../../registry/catalog/selection.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';

/** What the proxy can speak to an instance. With `https`, the bytes are encrypted; `http2` may lack HTTP/1.1. */
const protocols: ReadonlySet<string> = new Set(['http', 'grpc']);

const known = new WeakMap<Selection, { readonly version: number; readonly isHttp: boolean }>();

/** Instances that are not available count too, so that health changes nothing. */
export function speaksHttp(resolution: Known | Unavailable | undefined): boolean {
  if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.selection.size === 0)
    return false;
  return isAllHttp(resolution.tier.selection) && resolution.ranked.every(({ selection }) => isAllHttp(selection));
}

function isAllHttp(selection: Selection): boolean {
  const before = known.get(selection);
  if (before?.version === selection.version) return before.isHttp;
  const isHttp = [...selection.members()].every(({ instance }) => protocols.has(instance.protocol));
  known.set(selection, { version: selection.version, isHttp });
  return isHttp;
}
