// The names below `port`, in Consul's form. They are those of service-owners.ts without DNS-SD, for
// the instances that have a port of that name, and with its number and protocol:
//
//   web.service.grpc.port          v2.web.service.grpc.port
//   _web._tcp.service.grpc.port    _web._tcp.grpc.port
//   web-1.web.instance.grpc.port   web.virtual.grpc.port

import type { Name } from './name.ts';
import { emptyOwner, type Owner, type Sources } from './owner.ts';
import { instanceOwner, serviceOwner } from './service-owners.ts';
import { virtualOwner } from './virtual-owners.ts';

/** `labels` are the labels above `port`. */
export function portOwner(all: Sources, name: Name, labels: readonly string[]): Owner | undefined {
  const [port, kind] = [labels.at(-1), labels.at(-2)];
  // Any service may have a port of that name.
  if (kind === undefined) return emptyOwner(undefined);
  const sources = { ...all, port };
  if (kind.startsWith('_')) return serviceOwner(sources, name, labels.slice(0, -1));
  if (kind === 'virtual') return virtualOwner(sources, name, labels.slice(0, -2));
  if (kind !== 'service' && kind !== 'instance') return undefined;
  if (labels.length === 2) return emptyOwner(undefined);
  return (kind === 'service' ? serviceOwner : instanceOwner)(sources, name, labels.slice(0, -2));
}
