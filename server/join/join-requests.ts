// Reads the bodies of the join routes. Anybody may send them, so each field is checked. Pure; a bad one
// throws JoinRefused.

import { createPublicKey } from 'node:crypto';
import * as join from '../../access/trust/join-routes.ts';
import { attempt } from '../../common/runtime/attempt.ts';
import { segmentProblem } from '../../registry/records/layouts/key-layout.ts';
import { labelOfService, labelProblem } from '../../registry/records/names/dns-label.ts';
import { nodeNameProblem } from '../../registry/records/names/node-name.ts';
import { isPeerUrl } from '../peer/peer-target.ts';

export type Fields = Readonly<Record<string, unknown>>;

const listMax = 200;

type Check = (text: string) => string | undefined;

const anyText: Check = () => undefined;
const hex =
  (digits: number): Check =>
  (text) =>
    text.length <= digits && /^[0-9a-f]+$/.test(text) ? undefined : 'expected hex digits';
const label: Check = (text) => (text === labelOfService(text) ? undefined : 'expected a DNS label');
const nodeName: Check = (text) => nodeNameProblem('the name', text);

function text(value: unknown, field: string, check = anyText): string {
  const problem = typeof value === 'string' ? check(value) : 'expected text';
  if (problem !== undefined) throw new join.JoinRefused(`${field}: ${problem}`);
  return value as string;
}

function optional(value: unknown, field: string, check = anyText): string | undefined {
  return value === undefined ? undefined : text(value, field, check);
}

function optionalCount(value: unknown, field: string): number | undefined {
  if (value === undefined || (Number.isSafeInteger(value) && (value as number) >= 0))
    return value as number | undefined;
  throw new join.JoinRefused(`${field}: expected a whole number`);
}

function list(value: unknown, field: string, check: Check): string[] {
  if (Array.isArray(value) && value.length > 0 && value.length <= listMax)
    return value.map((each) => text(each, field, check));
  throw new join.JoinRefused(`${field}: expected a list of 1 to ${listMax} entries`);
}

export function hostRequest(fields: Fields): join.HostRequest {
  return {
    node: text(fields.node, 'node', nodeName),
    formerNode: optional(fields.formerNode, 'formerNode', nodeName),
    datacenter: optional(fields.datacenter, 'datacenter', (name) => labelProblem('datacenter', name)),
    isFormerOver: fields.isFormerOver === true,
    home: optional(fields.home, 'home'),
    mayBeCopy: fields.mayBeCopy === true,
    wasRemoved: fields.wasRemoved === true,
    endsTurn: fields.endsTurn === true,
    tokenTurn: optionalCount(fields.tokenTurn, 'tokenTurn'),
    secret: optional(fields.secret, 'secret'),
    usedSecret: optional(fields.usedSecret, 'usedSecret'),
    uses: optional(fields.uses, 'uses', hex(64)),
    clusterId: optional(fields.clusterId, 'clusterId', hex(16)),
    user: optional(fields.user, 'user'),
    password: optional(fields.password, 'password'),
  };
}

export function rightsRequest(fields: Fields): join.PermissionsRequest {
  const [node, { guarded }] = [text(fields.node, 'node', nodeName), fields];
  if (Array.isArray(guarded))
    return { node, services: [], guarded: guarded.length === 0 ? [] : list(guarded, 'guarded', label) };
  return { node, services: list(fields.services, 'services', (name) => segmentProblem('service', name)) };
}

export function coreRequest({ memberId, name, peerUrls, secret }: Fields): join.CoreRequest {
  return {
    name: text(name, 'name', (given) => segmentProblem('member', given)),
    secret: optional(secret, 'secret'),
    memberId: optional(memberId, 'memberId', hex(16)),
    peerUrls:
      peerUrls === undefined
        ? undefined
        : list(peerUrls, 'peerUrls', (url) => (isPeerUrl(url) ? undefined : 'expected a URL')),
  };
}

export function readerRequest(fields: Fields): join.ReaderRequest {
  const { node, secret, uses } = hostRequest(fields);
  return {
    node,
    secret,
    uses,
    delegate: text(fields.delegate, 'delegate', publicKey),
    keepsFormer: fields.keepsFormer === true,
  };
}

function publicKey(pem: string): string | undefined {
  return attempt(() => createPublicKey(pem)) === undefined ? 'expected a public key' : undefined;
}
