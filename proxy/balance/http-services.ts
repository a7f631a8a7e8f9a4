// Whether the clients of a virtual address are served request by request. Only the registrations
// and the rules decide that, never the first bytes of a client. Pure.

import type { Selection } from '../../registry/catalog/selection.ts';
import { protocolOf } from '../../registry/records/instances/named-ports.ts';
import type { Known, Unavailable } from '../../registry/resolve/resolution.ts';
import { unhidden } from '../../registry/resolve/selector.ts';

/** What the proxy can speak to an instance. With `https`, the bytes are encrypted; `http2` may lack HTTP/1.1. */
const protocols: ReadonlySet<string> = new Set(['http', 'grpc']);

const known = new WeakMap<
  Selection,
  { readonly version: number; readonly rule: string | undefined; readonly isHttp: boolean }
>();

/** Instances that are not available count too, so that health changes nothing. `rule`: for those that name none. */
export function speaksHttp(resolution: Known | Unavailable | undefined, rule?: string): boolean {
  if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.selection.size === 0)
    return false;
  return [resolution.tier, ...resolution.ranked].every(({ selection }) => allSpeakHttp(selection, rule));
}

/** For a name that `speaksHttp`: whether all its instances understand HTTP/2. Undefined while none is known. */
export function speaksGrpc(resolution: Known | Unavailable | undefined, rule?: string): boolean | undefined {
  if (resolution === undefined || resolution.kind === 'unavailable' || resolution.tier.selection.size === 0)
    return undefined;
  return [resolution.tier, ...resolution.ranked].every(({ selection }) =>
    unhidden(selection.members()).every(({ instance }) => protocolOf(instance, rule) === 'grpc'),
  );
}

function allSpeakHttp(selection: Selection, rule: string | undefined): boolean {
  const before = known.get(selection);
  if (before?.version === selection.version && before.rule === rule) return before.isHttp;
  const isHttp = unhidden(selection.members()).every(({ instance }) => protocols.has(protocolOf(instance, rule)));
  known.set(selection, { version: selection.version, rule, isHttp });
  return isHttp;
}
