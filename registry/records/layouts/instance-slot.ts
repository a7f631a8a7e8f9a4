// Builds the last part of an instance's key. An id is unique only on its node, and cloned machines
// even share the node name, so the key also depends on where the instance listens: one process, one
// key. The node in the key counts, because permissions go by the key.
//
// Worked example: `web-1` of node `host-a` at 10.0.0.5:8080 -> `host-a~web-1~0r5k2x9d`. The node
// comes first, so that an etcd role can be limited to the keys of one node in a service:
// `/rollcall/services/web/host-a~`.

import { nameCharsMax } from '../instances/instance.ts';
import { nameMark } from '../names/dns-label.ts';
import { servicePrefix } from './key-layout.ts';

export interface InstanceEndpoint {
  readonly node: string;
  readonly id: string;
  readonly address: string;
  readonly port: number;
}

/** Longer ids are truncated here; the hash covers the whole id. */
const idCharsMax = 100;

export function instanceSlot({ node, id, address, port }: InstanceEndpoint): string {
  const mark = nameMark(JSON.stringify([id, address, port]));
  // Readers refuse a longer slot, so a long node name leaves less room for the id.
  const room = Math.max(0, nameCharsMax - `${node}~~${mark}`.length);
  return `${node}~${id.slice(0, Math.min(idCharsMax, room)).replaceAll('/', '-')}~${mark}`;
}

/**
 * The prefix of all instances of a service on one node: `/rollcall/services/web/host-a~`. No name
 * of a node contains `~`, so no other node has keys with this prefix.
 */
export function instancePrefix(service: string, node: string): string {
  return `${servicePrefix(service)}${node}~`;
}

/**
 * The part of a key that stays when its instance changes address or port: `…/web/host-a~web-1~`.
 * Undefined for slots of another form.
 */
export function identityOfKey(key: string): string | undefined {
  const slot = key.slice(key.lastIndexOf('/') + 1);
  return nodeOfSlot(slot) === undefined ? undefined : key.slice(0, key.lastIndexOf('~') + 1);
}

/** `host-a~web-1~0r5k2x9d` -> `host-a`; undefined for slots of another form. */
export function nodeOfSlot(slot: string): string | undefined {
  return /^([^~]+)~.*~/.exec(slot)?.[1];
}

/**
 * `host-a~web-1~0r5k2x9d` -> `web-1`, which is only the beginning of a long id; the slot itself if
 * it has another form.
 */
export function idOfSlot(slot: string): string {
  return /^[^~]+~(.*)~/.exec(slot)?.[1] ?? slot;
}
