// Fields of an instance that only Consul's clients ask for. Discovery does not use them, so a value
// that cannot be read counts as absent and never keeps an instance out of the answers. Records of
// services without them do not mention them.

import { isWholeIn } from '../../../common/runtime/parsed-values.ts';

/** By name: `lan`, `wan`. */
export type TaggedAddresses = Readonly<Record<string, { readonly address: string; readonly port: number }>>;

export const taggedAddressesMax = 16;
/** Every node with an agent has this check in Consul. A node without it is external. */
export const agentCheck = 'serfHealth';

export interface ConsulDetails {
  /** The name of its service as it was registered, if that has a slash. Read it with `givenNameOf`. */
  readonly givenName?: string;
  /** Its address as it was registered, if that is another spelling. Read it with `givenAddressOf`. */
  readonly givenAddress?: string | undefined;
  /** RFC 2782 weight in status warning; absent if 1. */
  readonly warningWeight?: number;
  /** Further addresses. */
  readonly taggedAddresses?: TaggedAddresses;
  /** Clients may change its tags through the catalog, although it has an agent. */
  readonly enableTagOverride?: true;
  /** They have done so: a hash of the tags in its definition. */
  readonly replacedTags?: string;
  /** The service came without an address, so the one in the record is that of its host. */
  readonly onHostAddress?: true;
}

/** The same fields in the order in which they are stored. */
export function consulDetails(from: ConsulDetails): ConsulDetails {
  const { warningWeight, taggedAddresses, enableTagOverride, replacedTags, onHostAddress } = from;
  return {
    ...(from.givenName === undefined ? {} : { givenName: from.givenName }),
    ...(from.givenAddress === undefined ? {} : { givenAddress: from.givenAddress }),
    ...(warningWeight === undefined || warningWeight === 1 ? {} : { warningWeight }),
    ...(taggedAddresses === undefined ? {} : { taggedAddresses }),
    ...(enableTagOverride === undefined ? {} : { enableTagOverride }),
    ...(replacedTags === undefined ? {} : { replacedTags }),
    ...(onHostAddress === undefined ? {} : { onHostAddress }),
  };
}

export function parseConsulDetails(fields: Readonly<Record<string, unknown>>): ConsulDetails {
  const { warningWeight, taggedAddresses, enableTagOverride, replacedTags, onHostAddress } = fields;
  return consulDetails({
    ...(typeof fields.givenName === 'string' ? { givenName: fields.givenName } : {}),
    ...(typeof fields.givenAddress === 'string' ? { givenAddress: fields.givenAddress } : {}),
    ...(isWholeIn(warningWeight, 0, 65535) ? { warningWeight } : {}),
    ...(isTaggedAddresses(taggedAddresses) ? { taggedAddresses } : {}),
    ...(enableTagOverride === true ? { enableTagOverride } : {}),
    ...(typeof replacedTags === 'string' ? { replacedTags } : {}),
    ...(onHostAddress === true ? { onHostAddress } : {}),
  });
}

function isTaggedAddresses(value: unknown): value is TaggedAddresses {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false;
  const places: unknown[] = Object.values(value);
  return places.length <= taggedAddressesMax && places.every(isPlace);
}

function isPlace(value: unknown): boolean {
  const { address, port } = (value ?? {}) as { readonly address?: unknown; readonly port?: unknown };
  return typeof address === 'string' && isWholeIn(port, 0, 65535);
}
