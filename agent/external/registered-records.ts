// What registrations through the catalog make of a node, without a cluster and without ACLs. Pure.
// `sync consul --copy-services` writes the result.

import { formatInstance, type Instance, instanceBytesMax } from '../../registry/records/instances/instance.ts';
import type { Node } from '../../registry/records/nodes/node.ts';
import { FieldReader, formatProblem } from '../definitions/field-reader.ts';
import { type ExternalNode, withRegistration } from './external-node.ts';
import { readExternalRegistration } from './read-external.ts';

/** `body` is that of PUT /v1/catalog/register. The node has no instances before it. */
export function registeredRecords(
  node: Node | undefined,
  body: unknown,
  wallMs: number,
): { readonly node: Node; readonly instances: readonly Instance[] } | { readonly problem: string } {
  const reader = new FieldReader('in Consul', { ignored: [] });
  const registration = readExternalRegistration(body, reader);
  if (registration === undefined) return { problem: reader.problems.map(formatProblem).join('; ') };
  const before: ExternalNode = { node, instances: new Map(), held: [] };
  const outcome = withRegistration(before, registration, wallMs);
  if ('problem' in outcome) return outcome;
  if (outcome.after.node === undefined) return { problem: 'it names no node' };
  const instances = [...outcome.after.instances.values()];
  if (instances.some((instance) => Buffer.byteLength(formatInstance(instance)) > instanceBytesMax))
    return { problem: `it has more than ${instanceBytesMax / 1024} KiB` };
  return { node: outcome.after.node, instances };
}
