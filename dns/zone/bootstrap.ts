// Names with which a cluster starts and by which clients find it: `_etcd-server._tcp.<domain>` and
// its three siblings, as etcd's --discovery-srv queries them. They come from flags while there is
// no cluster, and from its member list once that is known. This file converts both to SRV rows and
// the addresses of their targets. A member publishes its client URLs only after it has joined, so
// the flags are used in addition until every member has done so. Addresses from flags stay
// permanently: a cluster that started with them has `n1.peer.<domain>` in its own peer URLs.

import { isIP } from 'node:net';
import type { Versioned } from '../../registry/catalog/selection.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';

/** The fields of a member that bootstrap names need. */
export interface BootstrapMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
}

/**
 * The target of an SRV row: a label below `peer.<domain>` or `client.<domain>` for an address,
 * otherwise a host name.
 */
export type BootstrapTarget =
  | { readonly kind: 'label'; readonly side: BootstrapSide; readonly label: string; readonly address: string }
  | { readonly kind: 'host'; readonly host: string };

export interface BootstrapRow {
  readonly port: number;
  readonly target: BootstrapTarget;
}

export type BootstrapSide = 'peer' | 'client';

/** The four service labels, by kind and scheme of the URLs. */
const serviceLabels = {
  peer: { 'http:': '_etcd-server', 'https:': '_etcd-server-ssl' },
  client: { 'http:': '_etcd-client', 'https:': '_etcd-client-ssl' },
} as const;

/** All of them, also those that no member has. */
export const memberServices: ReadonlySet<string> = new Set(
  Object.values(serviceLabels).flatMap((labels) => Object.values(labels)),
);

/** No cluster has more members than this; further ones are ignored. */
const membersMax = 64;
const urlsPerMemberMax = 8;

type Addresses = Readonly<Record<BootstrapSide, ReadonlyMap<string, string>>>;

interface Tables {
  readonly rows: ReadonlyMap<string, readonly BootstrapRow[]>;
  readonly addresses: Addresses;
}

const noAddresses: Addresses = { peer: new Map(), client: new Map() };

const sides = ['peer', 'client'] as const;

export class BootstrapNames implements Versioned {
  readonly #fixed: readonly BootstrapMember[];
  readonly #fixedAddresses: Addresses;
  #version = 0;
  #tables: Tables;
  #isKnown: boolean;

  /** `fixed`: members from flags; may be empty. */
  constructor(fixed: readonly BootstrapMember[]) {
    this.#fixed = fixed;
    this.#tables = buildTables({ peer: fixed, client: fixed }, noAddresses);
    this.#fixedAddresses = this.#tables.addresses;
    this.#isKnown = fixed.length > 0;
  }

  get version(): number {
    return this.#version;
  }

  /**
   * Whether a missing name is known not to exist: true from the start with flags, otherwise once
   * the member list has been read.
   */
  get isKnown(): boolean {
    return this.#isKnown;
  }

  /**
   * Sets the cluster's member list, which from now on takes precedence over the flags. An empty one
   * is ignored.
   */
  setMembers(members: readonly BootstrapMember[]): void {
    if (members.length === 0) return;
    const listed = members.slice(0, membersMax);
    const withFixed = (side: BootstrapSide) =>
      listed.every((member) => urlsOf(member, side).length > 0) ? listed : [...listed, ...this.#fixed];
    const tables = buildTables({ peer: withFixed('peer'), client: withFixed('client') }, this.#fixedAddresses);
    this.#isKnown = true;
    if (areEqual(tables, this.#tables)) return;
    this.#tables = tables;
    this.#version++;
  }

  /** The rows of `_etcd-server` and similar labels; undefined if there is no such name. */
  rows(serviceLabel: string): readonly BootstrapRow[] | undefined {
    return this.#tables.rows.get(serviceLabel);
  }

  /** The address of `<label>.peer` or `<label>.client`. */
  address(side: BootstrapSide, label: string): string | undefined {
    return this.#tables.addresses[side].get(label);
  }

  hasSide(side: BootstrapSide): boolean {
    return this.#tables.addresses[side].size > 0;
  }
}

function urlsOf(member: BootstrapMember, side: BootstrapSide): readonly string[] {
  return side === 'peer' ? member.peerUrls : member.clientUrls;
}

function buildTables(members: Readonly<Record<BootstrapSide, readonly BootstrapMember[]>>, fixed: Addresses): Tables {
  const rows = new Map<string, BootstrapRow[]>();
  const addresses = { peer: new Map(fixed.peer), client: new Map(fixed.client) };
  for (const side of sides) {
    const seen = new Set<string>();
    for (const member of members[side]) {
      for (const url of urlsOf(member, side).slice(0, urlsPerMemberMax)) {
        if (!seen.has(url)) addUrl(rows, addresses[side], { side, name: member.name, url });
        seen.add(url);
      }
    }
  }
  return { rows, addresses };
}

interface MemberUrl {
  readonly side: BootstrapSide;
  readonly name: string;
  readonly url: string;
}

function addUrl(
  rows: Map<string, BootstrapRow[]>,
  addresses: Map<string, string>,
  { side, name, url }: MemberUrl,
): void {
  const place = parseMemberUrl(url);
  // SRV records cannot express unix:// and similar URLs.
  if (place === undefined) return;
  const label = serviceLabels[side][place.scheme];
  const list = rows.getOrInsert(label, []);
  list.push({ port: place.port, target: targetOf(addresses, { side, name, host: place.host }) });
}

/**
 * Assigns one label per address: a member with two addresses becomes `n1` and `n1-2`. A member that
 * has not started yet has no name, so it uses the existing label of its address, if any.
 */
function targetOf(
  addresses: Map<string, string>,
  { side, name, host }: { side: BootstrapSide; name: string; host: string },
): BootstrapTarget {
  if (isIP(host) === 0) return { kind: 'host', host };
  const known = name === '' ? [...addresses].find(([, address]) => address === host)?.[0] : undefined;
  const base = known ?? dnsLabel(name === '' ? host : name, 60);
  let label = base;
  for (let copy = 2; (addresses.get(label) ?? host) !== host; copy++) label = `${base}-${copy}`;
  addresses.set(label, host);
  return { kind: 'label', side, label, address: host };
}

/**
 * Parses `http://host:port` into scheme, host without brackets, and port; returns undefined for
 * anything else.
 */
export function parseMemberUrl(
  text: string,
): { readonly scheme: 'http:' | 'https:'; readonly host: string; readonly port: number } | undefined {
  if (!URL.canParse(text)) return undefined;
  const { protocol, hostname, port, pathname } = new URL(text);
  if ((protocol !== 'http:' && protocol !== 'https:') || hostname === '' || pathname !== '/') return undefined;
  const host = hostname.startsWith('[') ? hostname.slice(1, -1) : hostname;
  return { scheme: protocol, host, port: port === '' ? (protocol === 'http:' ? 80 : 443) : Number(port) };
}

function areEqual(a: Tables, b: Tables): boolean {
  return JSON.stringify([...a.rows]) === JSON.stringify([...b.rows]);
}
