// Whether the clients of a virtual address are served request by request. Only the registrations
// and the rules decide that, never the first bytes of a client. Pure.

import type { Selection } from '../../registry/catalog/selection.ts';
import { namedProtocol } from '../../registry/records/instances/named-ports.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { unhidden } from '../../registry/resolve/selector.ts';

/** What the proxy can speak to an instance. With `https`, the bytes are encrypted; `http2` may lack HTTP/1.1. */
const protocols: ReadonlySet<string> = new Set(['http', 'grpc']);

/** What the instances say: all name one of those protocols, some name none, or one names another. */
type Naming = 'http' | 'none' | 'other';

const known = new WeakMap<Selection, { readonly version: number; readonly naming: Naming }>();

/** Instances that are not available count too, so that health changes nothing. `rule`: for those that name none. */
export function speaksHttp(resolution: Known | Unavailable | undefined, rule = 'tcp'): boolean {
  if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.selection.size === 0)
    return false;
  return [resolution.tier, ...resolution.ranked].every(({ selection }) => {
    const naming = namingOf(selection);
    return naming === 'http' || (naming === 'none' && protocols.has(rule));
  });
}

/** For a name that `speaksHttp`: whether all its instances understand HTTP/2. Undefined while none is known. */
export function speaksGrpc(resolution: Known | Unavailable | undefined, rule?: string): boolean | undefined {
  if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.selection.size === 0)
    return undefined;
  return [resolution.tier, ...resolution.ranked].every(({ selection }) =>
    unhidden(selection.members()).every(({ instance }) => (namedProtocol(instance) ?? rule) === 'grpc'),
  );
}

function namingOf(selection: Selection): Naming {
  const before = known.get(selection);
  if (before?.version === selection.version) return before.naming;
  const others = unhidden(selection.members()).filter(({ instance }) => !protocols.has(instance.protocol));
  const isUnnamed = others.every(({ instance }) => namedProtocol(instance) === undefined);
  const naming = others.length === 0 ? 'http' : isUnnamed ? 'none' : 'other';
  known.set(selection, { version: selection.version, naming });
  return naming;
}
