// How a kind of record is declared: its key, its schema, who may write it, and what ends it. The permissions of
// users, the rules of a restore, the sweep and the tables in docs/reference/registry-keys.md follow from the
// declarations, which record-kinds.ts collects. common/records has `get`, `list`, `follow` and `update`.

import * as v from 'valibot';
import type { Value } from '../../common/records/fields.ts';
import { type RecordCodec, RecordKeys, type Unreadable } from '../../common/records/record-keys.ts';
import { checkedJson, type Parsed } from '../../common/runtime/json-in.ts';
import type { Lifetime } from './lifetimes.ts';

export const defaultPrefix = '/rollcall/';
/** Consul's KV is not below the registry, which every host may read. People keep passwords in it. */
export const kvPrefix = '/rollcall-kv/';
export const joinPrefix = '/rollcall-join/';

/**
 * A part of Rollcall that has the permission to write a kind of record.
 * - `agent`, `sync`: its own keys.
 * - `keeper`: every process that may be the keeper, which includes DNS responders and proxies with the
 *   users of `auth setup`. `dns` is that user of DNS responders. Both may write the kind's whole area.
 * - `kv`, `acl`, `queries`: hosts that were given this permission, for the clients of their API.
 * - `guard`: its own keys, for a joined host that takes part in intentions.
 * - `operator`, `core`: commands and core nodes, as root.
 */
export type Writer = 'agent' | 'sync' | 'keeper' | 'dns' | 'kv' | 'acl' | 'queries' | 'guard' | 'operator' | 'core';

/** What a declaration says about keys. */
interface KeyDeclaration {
  /**
   * `registry/leases/NODE~LEASE`. It is below the registry's prefix, unless it begins with a slash. Words in
   * capital letters are variable.
   */
  readonly key: string;
  /** What the manual says about the value. */
  readonly description: string;
  readonly writers: readonly Writer[];
  readonly lifetime: Lifetime;
  /**
   * What an online restore does with these keys. By default, it leaves them out.
   * - `named`: it restores them only if their prefix is named, because old records would let somebody in again.
   * - `registration`: it restores them, but never deletes one.
   */
  readonly restore?: 'always' | 'named' | 'registration';
  /** The fields that are a credential, or help to guess one. No view shows them (secret-fields.ts). */
  readonly secrets?: readonly string[];
}

/** What a declaration says about JSON values. */
interface SchemaDeclaration<Schema extends v.GenericSchema, Meaning extends Unreadable> {
  readonly schema: Schema;
  readonly unreadable: Meaning;
  /** A larger value is unreadable. */
  readonly bytesMax?: number;
  /** By default, a record is written as the schema returns it, so writing one that does not fit throws. */
  readonly format?: (record: Value<Schema>) => string;
}

type Encoding = 'JSON' | 'text' | 'bytes' | 'empty';

export class RecordKind<T = unknown, Meaning extends Unreadable = Unreadable> extends RecordKeys<T, Meaning> {
  /** What follows the prefix: `NODE~LEASE`. */
  readonly rest: string;
  /** `/rollcall/registry/`. */
  readonly area: string;
  readonly encoding: Encoding;
  readonly description: string;
  readonly writers: readonly Writer[];
  readonly lifetime: Lifetime;
  readonly restore: NonNullable<KeyDeclaration['restore']> | 'never';
  readonly secrets: readonly string[];
  /** The same kind in the registry with this prefix, which `--prefix` of DNS and the proxy may name. */
  readonly under: (root: string | undefined) => RecordKind<T, Meaning>;

  constructor(
    declaration: KeyDeclaration,
    encoding: Encoding,
    codec: RecordCodec<T, Meaning>,
    registry = defaultPrefix,
  ) {
    const path = /^[^A-Z]*/.exec(declaration.key)![0];
    const root = path.startsWith('/') ? '' : registry;
    super(root + path, codec);
    this.rest = declaration.key.slice(path.length);
    this.area = root + path.slice(0, path.indexOf('/', 1) + 1);
    this.encoding = encoding;
    this.description = declaration.description;
    this.writers = declaration.writers;
    this.lifetime = declaration.lifetime;
    this.restore = declaration.restore ?? 'never';
    this.secrets = declaration.secrets ?? [];
    let other: RecordKind<T, Meaning> | undefined;
    this.under = (wanted = defaultPrefix) => {
      if (wanted === registry || root === '') return this;
      if (other?.prefix !== wanted + path) other = new RecordKind(declaration, encoding, codec, wanted);
      return other;
    };
  }

  /** Declares the schema of those keys of this kind that fit `key`, such as `NODE/status` or `tokens/ID`. */
  part<Schema extends v.GenericSchema, PartMeaning extends Unreadable>(
    key: string,
    declaration: SchemaDeclaration<Schema, PartMeaning>,
  ): RecordKeys<Value<Schema>, PartMeaning> {
    const [before, after] = key.split(/[A-Z]+/);
    return new RecordKeys(this.prefix + before, codecOf(declaration), after);
  }
}

/** Declares a kind of JSON record, with a schema or with a parser of its own. */
export function declareRecord<Schema extends v.GenericSchema, Meaning extends Unreadable>(
  declaration: KeyDeclaration & SchemaDeclaration<Schema, Meaning>,
): RecordKind<Value<Schema>, Meaning>;
export function declareRecord<T, Meaning extends Unreadable>(
  declaration: KeyDeclaration & RecordCodec<T, Meaning>,
): RecordKind<T, Meaning>;
export function declareRecord(
  declaration: KeyDeclaration & (SchemaDeclaration<v.GenericSchema, Unreadable> | RecordCodec<unknown>),
): RecordKind {
  return new RecordKind(declaration, 'JSON', 'schema' in declaration ? codecOf(declaration) : declaration);
}

/** Declares a kind of key whose value has no schema, and so is never unreadable. Its record is the text of the value. */
export function declareKey(declaration: KeyDeclaration & { readonly encoding: Encoding }): RecordKind<string, 'empty'> {
  return new RecordKind(declaration, declaration.encoding, plainText);
}

const plainText: RecordCodec<string, 'empty'> = {
  read: (value) => ({ value: value.toString() }),
  format: (text) => text,
  unreadable: 'empty',
};

function codecOf<Schema extends v.GenericSchema, Meaning extends Unreadable>({
  bytesMax,
  schema,
  unreadable,
  format = (record) => JSON.stringify(v.parse(schema, record)),
}: SchemaDeclaration<Schema, Meaning>): RecordCodec<Value<Schema>, Meaning> {
  return { read: (value) => checkedJson(schema, value, bytesMax) as Parsed<Value<Schema>>, format, unreadable };
}
