// A generated message type: its codec, its factory, and its fields as data, for adapters that
// process any message (JSON mapping, printers).

import type { Codec } from './codec.ts';

export type FieldKind = 'bytes' | 'string' | 'bool' | 'int32' | 'uint32' | 'int64' | 'uint64' | 'enum' | 'message';

export interface MessageField {
  /** Name in the .proto file, which is also etcd's JSON name: `range_end`. */
  readonly name: string;
  /** JSON name in lowerCamelCase, which protobuf's mapping accepts as well: `rangeEnd`. */
  readonly jsonName: string;
  /** Property name in the TypeScript message: `rangeEnd`, `id`. */
  readonly key: string;
  readonly kind: FieldKind;
  readonly repeated: boolean;
  /** Only for 64-bit kinds: whether the value is a number (true) or a bigint. */
  readonly asNumber: boolean;
  /** Name of the oneof group, if the field is in one. */
  readonly oneof: string | undefined;
  /** For kind `enum`: value names by number. */
  readonly enumNames: Readonly<Record<number, string>> | undefined;
  /** For kind `message`. It is a function because types may refer to each other. */
  readonly messageType: (() => MessageType<unknown>) | undefined;
}

export interface MessageType<T> extends Codec<T> {
  readonly fields: readonly MessageField[];
  /**
   * Creates a complete message: absent scalars get protobuf's defaults, absent submessages are
   * undefined.
   */
  create(init?: Partial<T>): T;
}
