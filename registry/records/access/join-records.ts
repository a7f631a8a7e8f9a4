// What a cluster stores about joining: its CAs, its tokens, and the public keys of its machines. Only root may
// read or write these records, except that hosts read the list of CAs. server/join/DESIGN.md says how they are used.
//
// A token with a damaged field is unreadable, so it admits nobody. A damaged field of a machine gets its default
// instead, so that the machine's name stays taken.

import * as v from 'valibot';
import * as field from '../../../common/records/fields.ts';
import type { RecordOf } from '../../../common/records/record-keys.ts';
import { declareKey, declareRecord } from '../declaration.ts';
import { aged, dayMs, overwritten, ownedBy, untilDeleted } from '../lifetimes.ts';

/** One CA. */
const generation = field.extensible({
  /** PEM, self-signed. */
  certificate: v.string(),
  /** The same name and key, signed by the CA before it; absent for the first. */
  cross: field.optionalString,
});
export type Generation = field.Value<typeof generation>;

/** Core nodes also send this to each other, and save it. */
export const authoritySchema = field.extensible({
  /** Names the cluster for good, whichever CA it has. */
  cluster: field.string,
  /** Counts the changes. Of two copies, the one with the higher number is right. */
  serial: field.number,
  /** The newest first. */
  lineage: field.list(generation),
  /** How many of them are accepted: more than one while a CA is being replaced. */
  trusted: field.number,
  certificateLifeMs: field.number,
  /** When the last change was made, and over which time hosts spread their requests after it. */
  changedMs: field.number,
  spreadMs: field.number,
});

/** The CAs of a cluster. The record is public: it has no private key. */
export const authorityRecord = declareRecord({
  key: '/rollcall-join/authority',
  description: 'the CAs of the cluster, which joined hosts may read',
  writers: ['core'],
  lifetime: overwritten,
  schema: authoritySchema,
  unreadable: 'absent',
});
export type Authority = RecordOf<typeof authorityRecord>;

/** What a host may do, besides reading the registry. */
const hostPermissions = v.object({
  /** Register the services with these names, in which `*` stands for any text. */
  services: field.list(v.string()),
  /** Use Consul's key-value store. */
  kv: field.flag,
  /** Change the ACLs. Absent in older records. */
  acl: field.optional(v.boolean()),
  /** Change prepared queries. Absent in older records. */
  queries: field.optional(v.boolean()),
});
export type HostPermissions = field.Value<typeof hostPermissions>;
/** These concern data that is one for all hosts. A stolen credential would open all of it, so a host gets them only on request. */
export type SharedPermissions = Omit<HostPermissions, 'services'>;

/** A machine, by its address: the beginnings of the digests of the keys of its core node and its host. */
const tokenUse = field.extensible({ from: v.string(), core: v.optional(v.string()), host: v.optional(v.string()) });

/** A join token. */
export const joinTokenRecords = declareRecord({
  key: '/rollcall-join/tokens/ID',
  description: 'a join token, with the digest of its secret',
  writers: ['core', 'operator'],
  lifetime: aged(
    7 * dayMs,
    'the join token expired, was used up or was revoked; the token of a sync or of a datacenter link stays until you revoke it',
  ),
  secrets: ['digest'],
  schema: field.extensible({
    ...hostPermissions.entries,
    kind: v.picklist(['core', 'host']),
    /** As in `JoinToken`. */
    sync: v.optional(v.string()),
    isReader: v.optional(v.boolean()),
    /** See `tokenDigest`. */
    digest: field.string,
    /** Its hosts are ephemeral: they are removed when they have been away for so long. */
    forgetAfterMs: v.optional(v.number()),
    createdMs: field.number,
    /** Absent: never. */
    expiresMs: v.optional(v.number()),
    /** Absent: any number. */
    usesMax: v.optional(v.number()),
    /** Only with `usesMax`. */
    usedBy: v.optional(v.array(tokenUse)),
    revokedMs: v.optional(v.number()),
  }),
  unreadable: 'absent',
});
export type TokenRecord = RecordOf<typeof joinTokenRecords>;
export type MachineKind = TokenRecord['kind'];

const machine = {
  /** The digest of the machine's public key. */
  key: field.string,
  /** The digest of the CA that has signed the certificate that it uses. */
  signer: field.string,
};

/**
 * A name that a host has had.
 * - `left`: the machine has renamed itself.
 * - `taken`: a copy of the machine may have done that, so the original may come back for the name.
 * - `copy`: the original has come back, so the machine that had this name was a copy.
 */
const formerName = field.extensible({
  name: v.string(),
  kind: v.picklist(['left', 'taken', 'copy']),
  atMs: field.number,
});
export type FormerName = field.Value<typeof formerName>;

/** A host that has joined. */
export const hostRecords = declareRecord({
  key: '/rollcall-join/hosts/NODE',
  description: "the digest of the public key of a host that has joined, and the host's permissions",
  writers: ['core'],
  lifetime: {
    ...untilDeleted,
    text: 'when you run `rollcall node forget`, or when the cluster removes an [ephemeral host](joining.md#autoscaling-and-machine-images)',
  },
  restore: 'named',
  schema: field.extensible({
    ...machine,
    ...hostPermissions.entries,
    tokenId: field.string,
    /** Counts the tokens that the host has shown, so that a late request cannot bring an earlier one back. */
    tokenTurn: field.optionalNumber,
    joinedMs: field.number,
    renamedMs: field.optionalNumber,
    /** The oldest first. */
    formerNames: field.optionalList(formerName),
    /** Copied from its join token. */
    forgetAfterMs: field.optionalNumber,
    /** What an operator has granted. Another token does not take it away. */
    granted: field.optional(field.extensible(hostPermissions.entries)),
    /** Present while its role may still have the permissions of an earlier token, or lack what was granted. */
    formerRights: field.optional(field.extensible(hostPermissions.entries)),
    /** Only for the link of another datacenter: the digest of the key with which its hosts connect. */
    delegate: field.optionalString,
    /** The one before it, while those hosts change over. */
    formerDelegate: field.optionalString,
  }),
  unreadable: 'absent',
});
export type HostRecord = RecordOf<typeof hostRecords>;

/** A core node that has joined. */
export const coreRecords = declareRecord({
  key: '/rollcall-join/cores/NAME',
  description: 'the key of a joined core node',
  writers: ['core'],
  lifetime: ownedBy('the removal of the host or core node from the cluster'),
  schema: field.extensible({
    ...machine,
    /** In hex. The record counts only while the cluster has this member, or while the node waits to become one again. */
    memberId: field.string,
    /** It was added as a learner, and the leader promotes it. */
    wantsVote: field.flag,
    /** Its member is removed only to make room, so it may ask to become a member again. */
    givesWay: field.optionalFlag,
    /** The `Authority.serial` that it uses. Absent in the records of 0.3.0. */
    serial: field.optionalNumber,
    /** It has the key of `signer` only in memory. */
    isUnsaved: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type CoreRecord = RecordOf<typeof coreRecords>;

/** An index that keeps DNS labels and public keys unique among hosts. The name of a public key's entry begins with `~`. */
export const claimRecords = declareRecord({
  key: '/rollcall-join/claims/NAME',
  description:
    'the joined host that has this DNS label, if its name differs from that; with `~`, the one that has this key',
  writers: ['core'],
  lifetime: ownedBy('the removal of the host or core node from the cluster'),
  schema: v.object({ node: field.string }),
  unreadable: 'absent',
});

/** A name that a host has lost. Nobody gets the name before `isClear`. */
export const removalRecords = declareRecord({
  key: '/rollcall-join/removals/NODE',
  description: 'a host that has lost this name, until its keys are deleted; after `node forget`, for a day',
  writers: ['core', 'operator'],
  lifetime: { by: 'owner', text: 'at most a day after the host was removed' },
  schema: field.extensible({
    /** The digest of the key that had the name; empty if only a user had it. */
    key: field.string,
    cause: v.fallback(v.picklist(['forgotten', 'ephemeral', 'renamed', 'replaced']), 'forgotten'),
    atMs: field.number,
    /** Its user, its role and its keys have been deleted. `services` are those that the role named. */
    isClear: field.optionalFlag,
    services: field.optionalList(v.string()),
    /** The leader has deleted them a second time, in case a write of the host was still under way. */
    isFinal: field.optionalFlag,
    /** The host has taken its drains to a new name, so those of this name go last. */
    hasMovedDrains: field.optionalFlag,
  }),
  unreadable: 'absent',
});
export type RemovalRecord = RecordOf<typeof removalRecords>;

/** This cluster's side of the link to another datacenter. */
export const linkRecords = declareRecord({
  key: '/rollcall-join/links/NAME',
  description:
    'the secret with which core nodes renew their access to a [linked datacenter](datacenters.md#link-two-secured-clusters)',
  writers: ['operator'],
  lifetime: untilDeleted,
  restore: 'always',
  secrets: ['secret'],
  schema: field.extensible({
    /** The name under which the link has joined the other cluster. */
    node: field.string,
    /** The link's private key is derived from this, and so is the private key with which hosts connect there. */
    secret: v.string(),
    /** The operator has given the URLs, so they do not follow the members. */
    hasOwnUrls: field.flag,
    /** The members and CAs that give access to the key of the hosts. Absent after a restore, and up to 0.4.0. */
    knownTo: field.optionalList(v.string()),
    /** It goes into the hosts' private key, because a restored cluster uses revisions a second time. */
    salt: field.optionalString,
  }),
  unreadable: 'absent',
});
export type LinkRecord = RecordOf<typeof linkRecords>;

/** The last use of a certificate that `cert create` has made. */
const handMade = field.extensible({
  name: v.string(),
  serial: field.string,
  /** The digest of its CA. */
  signer: field.string,
  endMs: field.number,
  /** The address and time of a use on the last day on which it was used. */
  from: field.string,
  seenMs: field.number,
});
export type HandMade = field.Value<typeof handMade>;

/** The certificates in use that nothing renews. */
export const handMadeRecord = declareRecord({
  key: '/rollcall-join/hand-made',
  description: 'the `certificates` in use that nothing renews, so that `cert rotate` can name them',
  writers: ['core'],
  lifetime: overwritten,
  schema: v.object({ certificates: field.list(handMade) }),
  unreadable: 'empty',
});

/** The request for a new CA. */
export const rotationRecord = declareKey({
  key: '/rollcall-join/rotate',
  description: 'asks the leader to replace the CA',
  writers: ['operator'],
  lifetime: overwritten,
  encoding: 'empty',
});

/** The signal that an operator has removed a machine. Only its revision counts. */
export const expulsionRecord = declareKey({
  key: '/rollcall-join/expulsion',
  description: 'is put when an operator ends the access of a machine, so that links replace their keys',
  writers: ['operator'],
  lifetime: overwritten,
  encoding: 'JSON',
});

/** The signal that the cluster has removed a host. Only its presence counts. */
export const departureRecord = declareKey({
  key: '/rollcall-join/departure',
  description: 'the cluster has removed a host by itself, and links have yet to replace their keys',
  writers: ['core'],
  lifetime: overwritten,
  encoding: 'JSON',
});

/** The setting of `auth passwords`. Only its presence counts. */
export const passwordsRecord = declareKey({
  key: '/rollcall-join/passwords',
  description: 'exists if clients with a password need no certificate',
  writers: ['core', 'operator'],
  lifetime: overwritten,
  encoding: 'JSON',
});
