// Generated from the .proto files by `npm run generate`. Do not edit.

import type { MessageType } from '../../../common/wire/protobuf/message-type.ts';
import * as w from '../../../common/wire/protobuf/wire.ts';

/** Unknown numbers may arrive on the wire. */
export const DiscoveryType = { STATIC: 0, EDS: 3 } as const;
export type DiscoveryType = number;

/** Unknown numbers may arrive on the wire. */
export const LbPolicy = { ROUND_ROBIN: 0, RING_HASH: 2 } as const;
export type LbPolicy = number;

/** Unknown numbers may arrive on the wire. */
export const HealthStatus = { UNKNOWN: 0, HEALTHY: 1, DRAINING: 3 } as const;
export type HealthStatus = number;

export type Empty = Record<never, never>;

export const Empty: MessageType<Empty> = {
  name: 'xds.Empty',
  fields: [],
  create(): Empty {
    return {};
  },
  size(): number {
    return 0;
  },
  write(_: Empty, _target: Buffer, p: number): number {
    return p;
  },
  read(b: Buffer, start: number, end: number): Empty {
    w.enter('xds.Empty', start);
    let p = start;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Empty');
      p = w.position;
      p = w.skip(b, p, end, tag, 'xds.Empty');
    }
    w.leave();
    return {  };
  },
};

export interface Any {
  typeUrl: string;
  value: Buffer;
}

export const Any: MessageType<Any> = {
  name: 'xds.Any',
  fields: [
    { name: 'type_url', jsonName: 'typeUrl', key: 'typeUrl', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'value', jsonName: 'value', key: 'value', kind: 'bytes', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Any>): Any {
    return {
      typeUrl: init?.typeUrl ?? '',
      value: init?.value ?? w.emptyBytes,
    };
  },
  size(m: Any): number {
    let n = 0;
    if (m.typeUrl !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.typeUrl));
    if (m.value.length > 0) n += 1 + w.delimitedSize(m.value.length);
    return n;
  },
  write(m: Any, b: Buffer, offset: number): number {
    let p = offset;
    if (m.typeUrl !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.typeUrl);
    }
    if (m.value.length > 0) {
      b[p++] = 18;
      p = w.writeBytes(b, p, m.value);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Any {
    w.enter('xds.Any', start);
    let p = start;
    let f1: string = '';
    let f2: Buffer = w.emptyBytes;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Any');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.Any.type_url');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readBytes(b, p, end, 'xds.Any.value');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Any');
      }
    }
    w.leave();
    return { typeUrl: f1, value: f2 };
  },
};

export interface Duration {
  seconds: number;
  nanos: number;
}

export const Duration: MessageType<Duration> = {
  name: 'xds.Duration',
  fields: [
    { name: 'seconds', jsonName: 'seconds', key: 'seconds', kind: 'int64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'nanos', jsonName: 'nanos', key: 'nanos', kind: 'int32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Duration>): Duration {
    return {
      seconds: init?.seconds ?? 0,
      nanos: init?.nanos ?? 0,
    };
  },
  size(m: Duration): number {
    let n = 0;
    if (m.seconds !== 0) n += 1 + w.varintSize(m.seconds);
    if (m.nanos !== 0) n += 1 + w.varintSize(m.nanos);
    return n;
  },
  write(m: Duration, b: Buffer, offset: number): number {
    let p = offset;
    if (m.seconds !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.seconds);
    }
    if (m.nanos !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.nanos);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Duration {
    w.enter('xds.Duration', start);
    let p = start;
    let f1: number = 0;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Duration');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readInt64(b, p, end, 'xds.Duration.seconds');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt32(b, p, end, 'xds.Duration.nanos');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Duration');
      }
    }
    w.leave();
    return { seconds: f1, nanos: f2 };
  },
};

export interface UInt32Value {
  value: number;
}

export const UInt32Value: MessageType<UInt32Value> = {
  name: 'xds.UInt32Value',
  fields: [
    { name: 'value', jsonName: 'value', key: 'value', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<UInt32Value>): UInt32Value {
    return {
      value: init?.value ?? 0,
    };
  },
  size(m: UInt32Value): number {
    let n = 0;
    if (m.value !== 0) n += 1 + w.varintSize(m.value);
    return n;
  },
  write(m: UInt32Value, b: Buffer, offset: number): number {
    let p = offset;
    if (m.value !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.value);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): UInt32Value {
    w.enter('xds.UInt32Value', start);
    let p = start;
    let f1: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.UInt32Value');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint32(b, p, end, 'xds.UInt32Value.value');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.UInt32Value');
      }
    }
    w.leave();
    return { value: f1 };
  },
};

export interface Status {
  message: string;
}

export const Status: MessageType<Status> = {
  name: 'xds.Status',
  fields: [
    { name: 'message', jsonName: 'message', key: 'message', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Status>): Status {
    return {
      message: init?.message ?? '',
    };
  },
  size(m: Status): number {
    let n = 0;
    if (m.message !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.message));
    return n;
  },
  write(m: Status, b: Buffer, offset: number): number {
    let p = offset;
    if (m.message !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.message);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Status {
    w.enter('xds.Status', start);
    let p = start;
    let f2: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Status');
      p = w.position;
      switch (tag) {
        case 18: {
          f2 = w.readString(b, p, end, 'xds.Status.message');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Status');
      }
    }
    w.leave();
    return { message: f2 };
  },
};

export interface Struct {
  fields: StructField[];
}

export const Struct: MessageType<Struct> = {
  name: 'xds.Struct',
  fields: [
    { name: 'fields', jsonName: 'fields', key: 'fields', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => StructField as MessageType<unknown> },
  ],
  create(init?: Partial<Struct>): Struct {
    return {
      fields: init?.fields ?? [],
    };
  },
  size(m: Struct): number {
    let n = 0;
    for (const v of m.fields) n += 1 + w.delimitedSize(StructField.size(v));
    return n;
  },
  write(m: Struct, b: Buffer, offset: number): number {
    let p = offset;
    for (const v of m.fields) {
      b[p++] = 10;
      p = w.writeVarint(b, p, StructField.size(v));
      p = StructField.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Struct {
    w.enter('xds.Struct', start);
    let p = start;
    const f1: StructField[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Struct');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.Struct.fields');
          p = w.position;
          f1.push(StructField.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Struct');
      }
    }
    w.leave();
    return { fields: f1 };
  },
};

export interface StructField {
  key: string;
  value: StructValue | undefined;
}

export const StructField: MessageType<StructField> = {
  name: 'xds.StructField',
  fields: [
    { name: 'key', jsonName: 'key', key: 'key', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'value', jsonName: 'value', key: 'value', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => StructValue as MessageType<unknown> },
  ],
  create(init?: Partial<StructField>): StructField {
    return {
      key: init?.key ?? '',
      value: init?.value,
    };
  },
  size(m: StructField): number {
    let n = 0;
    if (m.key !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.key));
    if (m.value !== undefined) n += 1 + w.delimitedSize(StructValue.size(m.value));
    return n;
  },
  write(m: StructField, b: Buffer, offset: number): number {
    let p = offset;
    if (m.key !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.key);
    }
    if (m.value !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, StructValue.size(m.value));
      p = StructValue.write(m.value, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): StructField {
    w.enter('xds.StructField', start);
    let p = start;
    let f1: string = '';
    let f2: StructValue | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.StructField');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.StructField.key');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.StructField.value');
          p = w.position;
          f2 = StructValue.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.StructField');
      }
    }
    w.leave();
    return { key: f1, value: f2 };
  },
};

export interface StructValue {
  stringValue: string;
}

export const StructValue: MessageType<StructValue> = {
  name: 'xds.StructValue',
  fields: [
    { name: 'string_value', jsonName: 'stringValue', key: 'stringValue', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<StructValue>): StructValue {
    return {
      stringValue: init?.stringValue ?? '',
    };
  },
  size(m: StructValue): number {
    let n = 0;
    if (m.stringValue !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.stringValue));
    return n;
  },
  write(m: StructValue, b: Buffer, offset: number): number {
    let p = offset;
    if (m.stringValue !== '') {
      b[p++] = 26;
      p = w.writeString(b, p, m.stringValue);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): StructValue {
    w.enter('xds.StructValue', start);
    let p = start;
    let f3: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.StructValue');
      p = w.position;
      switch (tag) {
        case 26: {
          f3 = w.readString(b, p, end, 'xds.StructValue.string_value');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.StructValue');
      }
    }
    w.leave();
    return { stringValue: f3 };
  },
};

export interface Node {
  id: string;
  metadata: Struct | undefined;
  userAgentName: string;
  userAgentBuildVersion: BuildVersion | undefined;
}

export const Node: MessageType<Node> = {
  name: 'xds.Node',
  fields: [
    { name: 'id', jsonName: 'id', key: 'id', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'metadata', jsonName: 'metadata', key: 'metadata', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Struct as MessageType<unknown> },
    { name: 'user_agent_name', jsonName: 'userAgentName', key: 'userAgentName', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'user_agent_build_version', jsonName: 'userAgentBuildVersion', key: 'userAgentBuildVersion', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => BuildVersion as MessageType<unknown> },
  ],
  create(init?: Partial<Node>): Node {
    return {
      id: init?.id ?? '',
      metadata: init?.metadata,
      userAgentName: init?.userAgentName ?? '',
      userAgentBuildVersion: init?.userAgentBuildVersion,
    };
  },
  size(m: Node): number {
    let n = 0;
    if (m.id !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.id));
    if (m.metadata !== undefined) n += 1 + w.delimitedSize(Struct.size(m.metadata));
    if (m.userAgentName !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.userAgentName));
    if (m.userAgentBuildVersion !== undefined) n += 1 + w.delimitedSize(BuildVersion.size(m.userAgentBuildVersion));
    return n;
  },
  write(m: Node, b: Buffer, offset: number): number {
    let p = offset;
    if (m.id !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.id);
    }
    if (m.metadata !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, Struct.size(m.metadata));
      p = Struct.write(m.metadata, b, p);
    }
    if (m.userAgentName !== '') {
      b[p++] = 50;
      p = w.writeString(b, p, m.userAgentName);
    }
    if (m.userAgentBuildVersion !== undefined) {
      b[p++] = 66;
      p = w.writeVarint(b, p, BuildVersion.size(m.userAgentBuildVersion));
      p = BuildVersion.write(m.userAgentBuildVersion, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Node {
    w.enter('xds.Node', start);
    let p = start;
    let f1: string = '';
    let f3: Struct | undefined = undefined;
    let f6: string = '';
    let f8: BuildVersion | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Node');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.Node.id');
          p = w.position;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.Node.metadata');
          p = w.position;
          f3 = Struct.read(b, p, p + size);
          p += size;
          break;
        }
        case 50: {
          f6 = w.readString(b, p, end, 'xds.Node.user_agent_name');
          p = w.position;
          break;
        }
        case 66: {
          const size = w.readDelimited(b, p, end, 'xds.Node.user_agent_build_version');
          p = w.position;
          f8 = BuildVersion.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Node');
      }
    }
    w.leave();
    return { id: f1, metadata: f3, userAgentName: f6, userAgentBuildVersion: f8 };
  },
};

export interface BuildVersion {
  version: SemanticVersion | undefined;
}

export const BuildVersion: MessageType<BuildVersion> = {
  name: 'xds.BuildVersion',
  fields: [
    { name: 'version', jsonName: 'version', key: 'version', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => SemanticVersion as MessageType<unknown> },
  ],
  create(init?: Partial<BuildVersion>): BuildVersion {
    return {
      version: init?.version,
    };
  },
  size(m: BuildVersion): number {
    let n = 0;
    if (m.version !== undefined) n += 1 + w.delimitedSize(SemanticVersion.size(m.version));
    return n;
  },
  write(m: BuildVersion, b: Buffer, offset: number): number {
    let p = offset;
    if (m.version !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, SemanticVersion.size(m.version));
      p = SemanticVersion.write(m.version, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): BuildVersion {
    w.enter('xds.BuildVersion', start);
    let p = start;
    let f1: SemanticVersion | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.BuildVersion');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.BuildVersion.version');
          p = w.position;
          f1 = SemanticVersion.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.BuildVersion');
      }
    }
    w.leave();
    return { version: f1 };
  },
};

export interface SemanticVersion {
  majorNumber: number;
  minorNumber: number;
}

export const SemanticVersion: MessageType<SemanticVersion> = {
  name: 'xds.SemanticVersion',
  fields: [
    { name: 'major_number', jsonName: 'majorNumber', key: 'majorNumber', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'minor_number', jsonName: 'minorNumber', key: 'minorNumber', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<SemanticVersion>): SemanticVersion {
    return {
      majorNumber: init?.majorNumber ?? 0,
      minorNumber: init?.minorNumber ?? 0,
    };
  },
  size(m: SemanticVersion): number {
    let n = 0;
    if (m.majorNumber !== 0) n += 1 + w.varintSize(m.majorNumber);
    if (m.minorNumber !== 0) n += 1 + w.varintSize(m.minorNumber);
    return n;
  },
  write(m: SemanticVersion, b: Buffer, offset: number): number {
    let p = offset;
    if (m.majorNumber !== 0) {
      b[p++] = 8;
      p = w.writeVarint(b, p, m.majorNumber);
    }
    if (m.minorNumber !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.minorNumber);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): SemanticVersion {
    w.enter('xds.SemanticVersion', start);
    let p = start;
    let f1: number = 0;
    let f2: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.SemanticVersion');
      p = w.position;
      switch (tag) {
        case 8: {
          f1 = w.readUint32(b, p, end, 'xds.SemanticVersion.major_number');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readUint32(b, p, end, 'xds.SemanticVersion.minor_number');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.SemanticVersion');
      }
    }
    w.leave();
    return { majorNumber: f1, minorNumber: f2 };
  },
};

export interface Locality {
  region: string;
  zone: string;
  subZone: string;
}

export const Locality: MessageType<Locality> = {
  name: 'xds.Locality',
  fields: [
    { name: 'region', jsonName: 'region', key: 'region', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'zone', jsonName: 'zone', key: 'zone', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'sub_zone', jsonName: 'subZone', key: 'subZone', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<Locality>): Locality {
    return {
      region: init?.region ?? '',
      zone: init?.zone ?? '',
      subZone: init?.subZone ?? '',
    };
  },
  size(m: Locality): number {
    let n = 0;
    if (m.region !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.region));
    if (m.zone !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.zone));
    if (m.subZone !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.subZone));
    return n;
  },
  write(m: Locality, b: Buffer, offset: number): number {
    let p = offset;
    if (m.region !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.region);
    }
    if (m.zone !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.zone);
    }
    if (m.subZone !== '') {
      b[p++] = 26;
      p = w.writeString(b, p, m.subZone);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Locality {
    w.enter('xds.Locality', start);
    let p = start;
    let f1: string = '';
    let f2: string = '';
    let f3: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Locality');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.Locality.region');
          p = w.position;
          break;
        }
        case 18: {
          f2 = w.readString(b, p, end, 'xds.Locality.zone');
          p = w.position;
          break;
        }
        case 26: {
          f3 = w.readString(b, p, end, 'xds.Locality.sub_zone');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Locality');
      }
    }
    w.leave();
    return { region: f1, zone: f2, subZone: f3 };
  },
};

export interface ConfigSource {
  ads: Empty | undefined;
  self: Empty | undefined;
}

export const ConfigSource: MessageType<ConfigSource> = {
  name: 'xds.ConfigSource',
  fields: [
    { name: 'ads', jsonName: 'ads', key: 'ads', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Empty as MessageType<unknown> },
    { name: 'self', jsonName: 'self', key: 'self', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Empty as MessageType<unknown> },
  ],
  create(init?: Partial<ConfigSource>): ConfigSource {
    return {
      ads: init?.ads,
      self: init?.self,
    };
  },
  size(m: ConfigSource): number {
    let n = 0;
    if (m.ads !== undefined) n += 1 + w.delimitedSize(Empty.size(m.ads));
    if (m.self !== undefined) n += 1 + w.delimitedSize(Empty.size(m.self));
    return n;
  },
  write(m: ConfigSource, b: Buffer, offset: number): number {
    let p = offset;
    if (m.ads !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, Empty.size(m.ads));
      p = Empty.write(m.ads, b, p);
    }
    if (m.self !== undefined) {
      b[p++] = 42;
      p = w.writeVarint(b, p, Empty.size(m.self));
      p = Empty.write(m.self, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ConfigSource {
    w.enter('xds.ConfigSource', start);
    let p = start;
    let f3: Empty | undefined = undefined;
    let f5: Empty | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.ConfigSource');
      p = w.position;
      switch (tag) {
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.ConfigSource.ads');
          p = w.position;
          f3 = Empty.read(b, p, p + size);
          p += size;
          break;
        }
        case 42: {
          const size = w.readDelimited(b, p, end, 'xds.ConfigSource.self');
          p = w.position;
          f5 = Empty.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.ConfigSource');
      }
    }
    w.leave();
    return { ads: f3, self: f5 };
  },
};

export interface DiscoveryRequest {
  versionInfo: string;
  node: Node | undefined;
  resourceNames: string[];
  typeUrl: string;
  responseNonce: string;
  errorDetail: Status | undefined;
}

export const DiscoveryRequest: MessageType<DiscoveryRequest> = {
  name: 'xds.DiscoveryRequest',
  fields: [
    { name: 'version_info', jsonName: 'versionInfo', key: 'versionInfo', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'node', jsonName: 'node', key: 'node', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Node as MessageType<unknown> },
    { name: 'resource_names', jsonName: 'resourceNames', key: 'resourceNames', kind: 'string', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'type_url', jsonName: 'typeUrl', key: 'typeUrl', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'response_nonce', jsonName: 'responseNonce', key: 'responseNonce', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'error_detail', jsonName: 'errorDetail', key: 'errorDetail', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Status as MessageType<unknown> },
  ],
  create(init?: Partial<DiscoveryRequest>): DiscoveryRequest {
    return {
      versionInfo: init?.versionInfo ?? '',
      node: init?.node,
      resourceNames: init?.resourceNames ?? [],
      typeUrl: init?.typeUrl ?? '',
      responseNonce: init?.responseNonce ?? '',
      errorDetail: init?.errorDetail,
    };
  },
  size(m: DiscoveryRequest): number {
    let n = 0;
    if (m.versionInfo !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.versionInfo));
    if (m.node !== undefined) n += 1 + w.delimitedSize(Node.size(m.node));
    for (const v of m.resourceNames) n += 1 + w.delimitedSize(Buffer.byteLength(v));
    if (m.typeUrl !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.typeUrl));
    if (m.responseNonce !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.responseNonce));
    if (m.errorDetail !== undefined) n += 1 + w.delimitedSize(Status.size(m.errorDetail));
    return n;
  },
  write(m: DiscoveryRequest, b: Buffer, offset: number): number {
    let p = offset;
    if (m.versionInfo !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.versionInfo);
    }
    if (m.node !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, Node.size(m.node));
      p = Node.write(m.node, b, p);
    }
    for (const v of m.resourceNames) {
      b[p++] = 26;
      p = w.writeString(b, p, v);
    }
    if (m.typeUrl !== '') {
      b[p++] = 34;
      p = w.writeString(b, p, m.typeUrl);
    }
    if (m.responseNonce !== '') {
      b[p++] = 42;
      p = w.writeString(b, p, m.responseNonce);
    }
    if (m.errorDetail !== undefined) {
      b[p++] = 50;
      p = w.writeVarint(b, p, Status.size(m.errorDetail));
      p = Status.write(m.errorDetail, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): DiscoveryRequest {
    w.enter('xds.DiscoveryRequest', start);
    let p = start;
    let f1: string = '';
    let f2: Node | undefined = undefined;
    const f3: string[] = [];
    let f4: string = '';
    let f5: string = '';
    let f6: Status | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.DiscoveryRequest');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.DiscoveryRequest.version_info');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.DiscoveryRequest.node');
          p = w.position;
          f2 = Node.read(b, p, p + size);
          p += size;
          break;
        }
        case 26: {
          f3.push(w.readString(b, p, end, 'xds.DiscoveryRequest.resource_names'));
          p = w.position;
          break;
        }
        case 34: {
          f4 = w.readString(b, p, end, 'xds.DiscoveryRequest.type_url');
          p = w.position;
          break;
        }
        case 42: {
          f5 = w.readString(b, p, end, 'xds.DiscoveryRequest.response_nonce');
          p = w.position;
          break;
        }
        case 50: {
          const size = w.readDelimited(b, p, end, 'xds.DiscoveryRequest.error_detail');
          p = w.position;
          f6 = Status.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.DiscoveryRequest');
      }
    }
    w.leave();
    return { versionInfo: f1, node: f2, resourceNames: f3, typeUrl: f4, responseNonce: f5, errorDetail: f6 };
  },
};

export interface DiscoveryResponse {
  versionInfo: string;
  resources: Any[];
  typeUrl: string;
  nonce: string;
}

export const DiscoveryResponse: MessageType<DiscoveryResponse> = {
  name: 'xds.DiscoveryResponse',
  fields: [
    { name: 'version_info', jsonName: 'versionInfo', key: 'versionInfo', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'resources', jsonName: 'resources', key: 'resources', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Any as MessageType<unknown> },
    { name: 'type_url', jsonName: 'typeUrl', key: 'typeUrl', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'nonce', jsonName: 'nonce', key: 'nonce', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<DiscoveryResponse>): DiscoveryResponse {
    return {
      versionInfo: init?.versionInfo ?? '',
      resources: init?.resources ?? [],
      typeUrl: init?.typeUrl ?? '',
      nonce: init?.nonce ?? '',
    };
  },
  size(m: DiscoveryResponse): number {
    let n = 0;
    if (m.versionInfo !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.versionInfo));
    for (const v of m.resources) n += 1 + w.delimitedSize(Any.size(v));
    if (m.typeUrl !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.typeUrl));
    if (m.nonce !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.nonce));
    return n;
  },
  write(m: DiscoveryResponse, b: Buffer, offset: number): number {
    let p = offset;
    if (m.versionInfo !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.versionInfo);
    }
    for (const v of m.resources) {
      b[p++] = 18;
      p = w.writeVarint(b, p, Any.size(v));
      p = Any.write(v, b, p);
    }
    if (m.typeUrl !== '') {
      b[p++] = 34;
      p = w.writeString(b, p, m.typeUrl);
    }
    if (m.nonce !== '') {
      b[p++] = 42;
      p = w.writeString(b, p, m.nonce);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): DiscoveryResponse {
    w.enter('xds.DiscoveryResponse', start);
    let p = start;
    let f1: string = '';
    const f2: Any[] = [];
    let f4: string = '';
    let f5: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.DiscoveryResponse');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.DiscoveryResponse.version_info');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.DiscoveryResponse.resources');
          p = w.position;
          f2.push(Any.read(b, p, p + size));
          p += size;
          break;
        }
        case 34: {
          f4 = w.readString(b, p, end, 'xds.DiscoveryResponse.type_url');
          p = w.position;
          break;
        }
        case 42: {
          f5 = w.readString(b, p, end, 'xds.DiscoveryResponse.nonce');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.DiscoveryResponse');
      }
    }
    w.leave();
    return { versionInfo: f1, resources: f2, typeUrl: f4, nonce: f5 };
  },
};

export interface Listener {
  name: string;
  apiListener: ApiListener | undefined;
}

export const Listener: MessageType<Listener> = {
  name: 'xds.Listener',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'api_listener', jsonName: 'apiListener', key: 'apiListener', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => ApiListener as MessageType<unknown> },
  ],
  create(init?: Partial<Listener>): Listener {
    return {
      name: init?.name ?? '',
      apiListener: init?.apiListener,
    };
  },
  size(m: Listener): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    if (m.apiListener !== undefined) n += 2 + w.delimitedSize(ApiListener.size(m.apiListener));
    return n;
  },
  write(m: Listener, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    if (m.apiListener !== undefined) {
      b[p++] = 154;
      b[p++] = 1;
      p = w.writeVarint(b, p, ApiListener.size(m.apiListener));
      p = ApiListener.write(m.apiListener, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Listener {
    w.enter('xds.Listener', start);
    let p = start;
    let f1: string = '';
    let f19: ApiListener | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Listener');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.Listener.name');
          p = w.position;
          break;
        }
        case 154: {
          const size = w.readDelimited(b, p, end, 'xds.Listener.api_listener');
          p = w.position;
          f19 = ApiListener.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Listener');
      }
    }
    w.leave();
    return { name: f1, apiListener: f19 };
  },
};

export interface ApiListener {
  apiListener: Any | undefined;
}

export const ApiListener: MessageType<ApiListener> = {
  name: 'xds.ApiListener',
  fields: [
    { name: 'api_listener', jsonName: 'apiListener', key: 'apiListener', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Any as MessageType<unknown> },
  ],
  create(init?: Partial<ApiListener>): ApiListener {
    return {
      apiListener: init?.apiListener,
    };
  },
  size(m: ApiListener): number {
    let n = 0;
    if (m.apiListener !== undefined) n += 1 + w.delimitedSize(Any.size(m.apiListener));
    return n;
  },
  write(m: ApiListener, b: Buffer, offset: number): number {
    let p = offset;
    if (m.apiListener !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Any.size(m.apiListener));
      p = Any.write(m.apiListener, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ApiListener {
    w.enter('xds.ApiListener', start);
    let p = start;
    let f1: Any | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.ApiListener');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.ApiListener.api_listener');
          p = w.position;
          f1 = Any.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.ApiListener');
      }
    }
    w.leave();
    return { apiListener: f1 };
  },
};

export interface HttpConnectionManager {
  routeConfig: RouteConfiguration | undefined;
  httpFilters: HttpFilter[];
}

export const HttpConnectionManager: MessageType<HttpConnectionManager> = {
  name: 'xds.HttpConnectionManager',
  fields: [
    { name: 'route_config', jsonName: 'routeConfig', key: 'routeConfig', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => RouteConfiguration as MessageType<unknown> },
    { name: 'http_filters', jsonName: 'httpFilters', key: 'httpFilters', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => HttpFilter as MessageType<unknown> },
  ],
  create(init?: Partial<HttpConnectionManager>): HttpConnectionManager {
    return {
      routeConfig: init?.routeConfig,
      httpFilters: init?.httpFilters ?? [],
    };
  },
  size(m: HttpConnectionManager): number {
    let n = 0;
    if (m.routeConfig !== undefined) n += 1 + w.delimitedSize(RouteConfiguration.size(m.routeConfig));
    for (const v of m.httpFilters) n += 1 + w.delimitedSize(HttpFilter.size(v));
    return n;
  },
  write(m: HttpConnectionManager, b: Buffer, offset: number): number {
    let p = offset;
    if (m.routeConfig !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, RouteConfiguration.size(m.routeConfig));
      p = RouteConfiguration.write(m.routeConfig, b, p);
    }
    for (const v of m.httpFilters) {
      b[p++] = 42;
      p = w.writeVarint(b, p, HttpFilter.size(v));
      p = HttpFilter.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HttpConnectionManager {
    w.enter('xds.HttpConnectionManager', start);
    let p = start;
    let f4: RouteConfiguration | undefined = undefined;
    const f5: HttpFilter[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.HttpConnectionManager');
      p = w.position;
      switch (tag) {
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.HttpConnectionManager.route_config');
          p = w.position;
          f4 = RouteConfiguration.read(b, p, p + size);
          p += size;
          break;
        }
        case 42: {
          const size = w.readDelimited(b, p, end, 'xds.HttpConnectionManager.http_filters');
          p = w.position;
          f5.push(HttpFilter.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.HttpConnectionManager');
      }
    }
    w.leave();
    return { routeConfig: f4, httpFilters: f5 };
  },
};

export interface HttpFilter {
  name: string;
  typedConfig: Any | undefined;
}

export const HttpFilter: MessageType<HttpFilter> = {
  name: 'xds.HttpFilter',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'typed_config', jsonName: 'typedConfig', key: 'typedConfig', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Any as MessageType<unknown> },
  ],
  create(init?: Partial<HttpFilter>): HttpFilter {
    return {
      name: init?.name ?? '',
      typedConfig: init?.typedConfig,
    };
  },
  size(m: HttpFilter): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    if (m.typedConfig !== undefined) n += 1 + w.delimitedSize(Any.size(m.typedConfig));
    return n;
  },
  write(m: HttpFilter, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    if (m.typedConfig !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, Any.size(m.typedConfig));
      p = Any.write(m.typedConfig, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HttpFilter {
    w.enter('xds.HttpFilter', start);
    let p = start;
    let f1: string = '';
    let f4: Any | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.HttpFilter');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.HttpFilter.name');
          p = w.position;
          break;
        }
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.HttpFilter.typed_config');
          p = w.position;
          f4 = Any.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.HttpFilter');
      }
    }
    w.leave();
    return { name: f1, typedConfig: f4 };
  },
};

export interface RouteConfiguration {
  name: string;
  virtualHosts: VirtualHost[];
}

export const RouteConfiguration: MessageType<RouteConfiguration> = {
  name: 'xds.RouteConfiguration',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'virtual_hosts', jsonName: 'virtualHosts', key: 'virtualHosts', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => VirtualHost as MessageType<unknown> },
  ],
  create(init?: Partial<RouteConfiguration>): RouteConfiguration {
    return {
      name: init?.name ?? '',
      virtualHosts: init?.virtualHosts ?? [],
    };
  },
  size(m: RouteConfiguration): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    for (const v of m.virtualHosts) n += 1 + w.delimitedSize(VirtualHost.size(v));
    return n;
  },
  write(m: RouteConfiguration, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    for (const v of m.virtualHosts) {
      b[p++] = 18;
      p = w.writeVarint(b, p, VirtualHost.size(v));
      p = VirtualHost.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RouteConfiguration {
    w.enter('xds.RouteConfiguration', start);
    let p = start;
    let f1: string = '';
    const f2: VirtualHost[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.RouteConfiguration');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.RouteConfiguration.name');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.RouteConfiguration.virtual_hosts');
          p = w.position;
          f2.push(VirtualHost.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.RouteConfiguration');
      }
    }
    w.leave();
    return { name: f1, virtualHosts: f2 };
  },
};

export interface VirtualHost {
  name: string;
  domains: string[];
  routes: Route[];
}

export const VirtualHost: MessageType<VirtualHost> = {
  name: 'xds.VirtualHost',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'domains', jsonName: 'domains', key: 'domains', kind: 'string', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'routes', jsonName: 'routes', key: 'routes', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Route as MessageType<unknown> },
  ],
  create(init?: Partial<VirtualHost>): VirtualHost {
    return {
      name: init?.name ?? '',
      domains: init?.domains ?? [],
      routes: init?.routes ?? [],
    };
  },
  size(m: VirtualHost): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    for (const v of m.domains) n += 1 + w.delimitedSize(Buffer.byteLength(v));
    for (const v of m.routes) n += 1 + w.delimitedSize(Route.size(v));
    return n;
  },
  write(m: VirtualHost, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    for (const v of m.domains) {
      b[p++] = 18;
      p = w.writeString(b, p, v);
    }
    for (const v of m.routes) {
      b[p++] = 26;
      p = w.writeVarint(b, p, Route.size(v));
      p = Route.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): VirtualHost {
    w.enter('xds.VirtualHost', start);
    let p = start;
    let f1: string = '';
    const f2: string[] = [];
    const f3: Route[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.VirtualHost');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.VirtualHost.name');
          p = w.position;
          break;
        }
        case 18: {
          f2.push(w.readString(b, p, end, 'xds.VirtualHost.domains'));
          p = w.position;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.VirtualHost.routes');
          p = w.position;
          f3.push(Route.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.VirtualHost');
      }
    }
    w.leave();
    return { name: f1, domains: f2, routes: f3 };
  },
};

export interface Route {
  match: RouteMatch | undefined;
  route: RouteAction | undefined;
}

export const Route: MessageType<Route> = {
  name: 'xds.Route',
  fields: [
    { name: 'match', jsonName: 'match', key: 'match', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => RouteMatch as MessageType<unknown> },
    { name: 'route', jsonName: 'route', key: 'route', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => RouteAction as MessageType<unknown> },
  ],
  create(init?: Partial<Route>): Route {
    return {
      match: init?.match,
      route: init?.route,
    };
  },
  size(m: Route): number {
    let n = 0;
    if (m.match !== undefined) n += 1 + w.delimitedSize(RouteMatch.size(m.match));
    if (m.route !== undefined) n += 1 + w.delimitedSize(RouteAction.size(m.route));
    return n;
  },
  write(m: Route, b: Buffer, offset: number): number {
    let p = offset;
    if (m.match !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, RouteMatch.size(m.match));
      p = RouteMatch.write(m.match, b, p);
    }
    if (m.route !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, RouteAction.size(m.route));
      p = RouteAction.write(m.route, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Route {
    w.enter('xds.Route', start);
    let p = start;
    let f1: RouteMatch | undefined = undefined;
    let f2: RouteAction | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Route');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.Route.match');
          p = w.position;
          f1 = RouteMatch.read(b, p, p + size);
          p += size;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.Route.route');
          p = w.position;
          f2 = RouteAction.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Route');
      }
    }
    w.leave();
    return { match: f1, route: f2 };
  },
};

export interface RouteMatch {
  prefix: string;
  headers: HeaderMatcher[];
}

export const RouteMatch: MessageType<RouteMatch> = {
  name: 'xds.RouteMatch',
  fields: [
    { name: 'prefix', jsonName: 'prefix', key: 'prefix', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'headers', jsonName: 'headers', key: 'headers', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => HeaderMatcher as MessageType<unknown> },
  ],
  create(init?: Partial<RouteMatch>): RouteMatch {
    return {
      prefix: init?.prefix ?? '',
      headers: init?.headers ?? [],
    };
  },
  size(m: RouteMatch): number {
    let n = 0;
    if (m.prefix !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.prefix));
    for (const v of m.headers) n += 1 + w.delimitedSize(HeaderMatcher.size(v));
    return n;
  },
  write(m: RouteMatch, b: Buffer, offset: number): number {
    let p = offset;
    if (m.prefix !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.prefix);
    }
    for (const v of m.headers) {
      b[p++] = 50;
      p = w.writeVarint(b, p, HeaderMatcher.size(v));
      p = HeaderMatcher.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RouteMatch {
    w.enter('xds.RouteMatch', start);
    let p = start;
    let f1: string = '';
    const f6: HeaderMatcher[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.RouteMatch');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.RouteMatch.prefix');
          p = w.position;
          break;
        }
        case 50: {
          const size = w.readDelimited(b, p, end, 'xds.RouteMatch.headers');
          p = w.position;
          f6.push(HeaderMatcher.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.RouteMatch');
      }
    }
    w.leave();
    return { prefix: f1, headers: f6 };
  },
};

export interface HeaderMatcher {
  name: string;
  stringMatch: StringMatcher | undefined;
}

export const HeaderMatcher: MessageType<HeaderMatcher> = {
  name: 'xds.HeaderMatcher',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'string_match', jsonName: 'stringMatch', key: 'stringMatch', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => StringMatcher as MessageType<unknown> },
  ],
  create(init?: Partial<HeaderMatcher>): HeaderMatcher {
    return {
      name: init?.name ?? '',
      stringMatch: init?.stringMatch,
    };
  },
  size(m: HeaderMatcher): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    if (m.stringMatch !== undefined) n += 1 + w.delimitedSize(StringMatcher.size(m.stringMatch));
    return n;
  },
  write(m: HeaderMatcher, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    if (m.stringMatch !== undefined) {
      b[p++] = 106;
      p = w.writeVarint(b, p, StringMatcher.size(m.stringMatch));
      p = StringMatcher.write(m.stringMatch, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HeaderMatcher {
    w.enter('xds.HeaderMatcher', start);
    let p = start;
    let f1: string = '';
    let f13: StringMatcher | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.HeaderMatcher');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.HeaderMatcher.name');
          p = w.position;
          break;
        }
        case 106: {
          const size = w.readDelimited(b, p, end, 'xds.HeaderMatcher.string_match');
          p = w.position;
          f13 = StringMatcher.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.HeaderMatcher');
      }
    }
    w.leave();
    return { name: f1, stringMatch: f13 };
  },
};

export interface StringMatcher {
  exact: string;
  ignoreCase: boolean;
}

export const StringMatcher: MessageType<StringMatcher> = {
  name: 'xds.StringMatcher',
  fields: [
    { name: 'exact', jsonName: 'exact', key: 'exact', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'ignore_case', jsonName: 'ignoreCase', key: 'ignoreCase', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<StringMatcher>): StringMatcher {
    return {
      exact: init?.exact ?? '',
      ignoreCase: init?.ignoreCase ?? false,
    };
  },
  size(m: StringMatcher): number {
    let n = 0;
    if (m.exact !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.exact));
    if (m.ignoreCase) n += 1 + 1;
    return n;
  },
  write(m: StringMatcher, b: Buffer, offset: number): number {
    let p = offset;
    if (m.exact !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.exact);
    }
    if (m.ignoreCase) {
      b[p++] = 48;
      b[p++] = 1;
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): StringMatcher {
    w.enter('xds.StringMatcher', start);
    let p = start;
    let f1: string = '';
    let f6: boolean = false;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.StringMatcher');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.StringMatcher.exact');
          p = w.position;
          break;
        }
        case 48: {
          f6 = w.readBool(b, p, end, 'xds.StringMatcher.ignore_case');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.StringMatcher');
      }
    }
    w.leave();
    return { exact: f1, ignoreCase: f6 };
  },
};

export interface RouteAction {
  cluster: string;
  hashPolicy: HashPolicy[];
}

export const RouteAction: MessageType<RouteAction> = {
  name: 'xds.RouteAction',
  fields: [
    { name: 'cluster', jsonName: 'cluster', key: 'cluster', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'hash_policy', jsonName: 'hashPolicy', key: 'hashPolicy', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => HashPolicy as MessageType<unknown> },
  ],
  create(init?: Partial<RouteAction>): RouteAction {
    return {
      cluster: init?.cluster ?? '',
      hashPolicy: init?.hashPolicy ?? [],
    };
  },
  size(m: RouteAction): number {
    let n = 0;
    if (m.cluster !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.cluster));
    for (const v of m.hashPolicy) n += 1 + w.delimitedSize(HashPolicy.size(v));
    return n;
  },
  write(m: RouteAction, b: Buffer, offset: number): number {
    let p = offset;
    if (m.cluster !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.cluster);
    }
    for (const v of m.hashPolicy) {
      b[p++] = 122;
      p = w.writeVarint(b, p, HashPolicy.size(v));
      p = HashPolicy.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): RouteAction {
    w.enter('xds.RouteAction', start);
    let p = start;
    let f1: string = '';
    const f15: HashPolicy[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.RouteAction');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.RouteAction.cluster');
          p = w.position;
          break;
        }
        case 122: {
          const size = w.readDelimited(b, p, end, 'xds.RouteAction.hash_policy');
          p = w.position;
          f15.push(HashPolicy.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.RouteAction');
      }
    }
    w.leave();
    return { cluster: f1, hashPolicy: f15 };
  },
};

export interface HashPolicy {
  header: HashSource | undefined;
  filterState: HashSource | undefined;
}

export const HashPolicy: MessageType<HashPolicy> = {
  name: 'xds.HashPolicy',
  fields: [
    { name: 'header', jsonName: 'header', key: 'header', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => HashSource as MessageType<unknown> },
    { name: 'filter_state', jsonName: 'filterState', key: 'filterState', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => HashSource as MessageType<unknown> },
  ],
  create(init?: Partial<HashPolicy>): HashPolicy {
    return {
      header: init?.header,
      filterState: init?.filterState,
    };
  },
  size(m: HashPolicy): number {
    let n = 0;
    if (m.header !== undefined) n += 1 + w.delimitedSize(HashSource.size(m.header));
    if (m.filterState !== undefined) n += 1 + w.delimitedSize(HashSource.size(m.filterState));
    return n;
  },
  write(m: HashPolicy, b: Buffer, offset: number): number {
    let p = offset;
    if (m.header !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, HashSource.size(m.header));
      p = HashSource.write(m.header, b, p);
    }
    if (m.filterState !== undefined) {
      b[p++] = 50;
      p = w.writeVarint(b, p, HashSource.size(m.filterState));
      p = HashSource.write(m.filterState, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HashPolicy {
    w.enter('xds.HashPolicy', start);
    let p = start;
    let f1: HashSource | undefined = undefined;
    let f6: HashSource | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.HashPolicy');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.HashPolicy.header');
          p = w.position;
          f1 = HashSource.read(b, p, p + size);
          p += size;
          break;
        }
        case 50: {
          const size = w.readDelimited(b, p, end, 'xds.HashPolicy.filter_state');
          p = w.position;
          f6 = HashSource.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.HashPolicy');
      }
    }
    w.leave();
    return { header: f1, filterState: f6 };
  },
};

export interface HashSource {
  name: string;
}

export const HashSource: MessageType<HashSource> = {
  name: 'xds.HashSource',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<HashSource>): HashSource {
    return {
      name: init?.name ?? '',
    };
  },
  size(m: HashSource): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    return n;
  },
  write(m: HashSource, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): HashSource {
    w.enter('xds.HashSource', start);
    let p = start;
    let f1: string = '';
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.HashSource');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.HashSource.name');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.HashSource');
      }
    }
    w.leave();
    return { name: f1 };
  },
};

export interface Cluster {
  name: string;
  type: DiscoveryType;
  edsClusterConfig: EdsClusterConfig | undefined;
  lbPolicy: LbPolicy;
  circuitBreakers: CircuitBreakers | undefined;
  outlierDetection: OutlierDetection | undefined;
  lrsServer: ConfigSource | undefined;
}

export const Cluster: MessageType<Cluster> = {
  name: 'xds.Cluster',
  fields: [
    { name: 'name', jsonName: 'name', key: 'name', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'type', jsonName: 'type', key: 'type', kind: 'enum', repeated: false, asNumber: false, oneof: undefined, enumNames: { 0: 'STATIC', 3: 'EDS' }, messageType: undefined },
    { name: 'eds_cluster_config', jsonName: 'edsClusterConfig', key: 'edsClusterConfig', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => EdsClusterConfig as MessageType<unknown> },
    { name: 'lb_policy', jsonName: 'lbPolicy', key: 'lbPolicy', kind: 'enum', repeated: false, asNumber: false, oneof: undefined, enumNames: { 0: 'ROUND_ROBIN', 2: 'RING_HASH' }, messageType: undefined },
    { name: 'circuit_breakers', jsonName: 'circuitBreakers', key: 'circuitBreakers', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => CircuitBreakers as MessageType<unknown> },
    { name: 'outlier_detection', jsonName: 'outlierDetection', key: 'outlierDetection', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => OutlierDetection as MessageType<unknown> },
    { name: 'lrs_server', jsonName: 'lrsServer', key: 'lrsServer', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => ConfigSource as MessageType<unknown> },
  ],
  create(init?: Partial<Cluster>): Cluster {
    return {
      name: init?.name ?? '',
      type: init?.type ?? 0,
      edsClusterConfig: init?.edsClusterConfig,
      lbPolicy: init?.lbPolicy ?? 0,
      circuitBreakers: init?.circuitBreakers,
      outlierDetection: init?.outlierDetection,
      lrsServer: init?.lrsServer,
    };
  },
  size(m: Cluster): number {
    let n = 0;
    if (m.name !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.name));
    if (m.type !== 0) n += 1 + w.varintSize(m.type);
    if (m.edsClusterConfig !== undefined) n += 1 + w.delimitedSize(EdsClusterConfig.size(m.edsClusterConfig));
    if (m.lbPolicy !== 0) n += 1 + w.varintSize(m.lbPolicy);
    if (m.circuitBreakers !== undefined) n += 1 + w.delimitedSize(CircuitBreakers.size(m.circuitBreakers));
    if (m.outlierDetection !== undefined) n += 2 + w.delimitedSize(OutlierDetection.size(m.outlierDetection));
    if (m.lrsServer !== undefined) n += 2 + w.delimitedSize(ConfigSource.size(m.lrsServer));
    return n;
  },
  write(m: Cluster, b: Buffer, offset: number): number {
    let p = offset;
    if (m.name !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.name);
    }
    if (m.type !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.type);
    }
    if (m.edsClusterConfig !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, EdsClusterConfig.size(m.edsClusterConfig));
      p = EdsClusterConfig.write(m.edsClusterConfig, b, p);
    }
    if (m.lbPolicy !== 0) {
      b[p++] = 48;
      p = w.writeVarint(b, p, m.lbPolicy);
    }
    if (m.circuitBreakers !== undefined) {
      b[p++] = 82;
      p = w.writeVarint(b, p, CircuitBreakers.size(m.circuitBreakers));
      p = CircuitBreakers.write(m.circuitBreakers, b, p);
    }
    if (m.outlierDetection !== undefined) {
      b[p++] = 154;
      b[p++] = 1;
      p = w.writeVarint(b, p, OutlierDetection.size(m.outlierDetection));
      p = OutlierDetection.write(m.outlierDetection, b, p);
    }
    if (m.lrsServer !== undefined) {
      b[p++] = 210;
      b[p++] = 2;
      p = w.writeVarint(b, p, ConfigSource.size(m.lrsServer));
      p = ConfigSource.write(m.lrsServer, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Cluster {
    w.enter('xds.Cluster', start);
    let p = start;
    let f1: string = '';
    let f2: DiscoveryType = 0;
    let f3: EdsClusterConfig | undefined = undefined;
    let f6: LbPolicy = 0;
    let f10: CircuitBreakers | undefined = undefined;
    let f19: OutlierDetection | undefined = undefined;
    let f42: ConfigSource | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Cluster');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.Cluster.name');
          p = w.position;
          break;
        }
        case 16: {
          f2 = w.readInt32(b, p, end, 'xds.Cluster.type');
          p = w.position;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.Cluster.eds_cluster_config');
          p = w.position;
          f3 = EdsClusterConfig.read(b, p, p + size);
          p += size;
          break;
        }
        case 48: {
          f6 = w.readInt32(b, p, end, 'xds.Cluster.lb_policy');
          p = w.position;
          break;
        }
        case 82: {
          const size = w.readDelimited(b, p, end, 'xds.Cluster.circuit_breakers');
          p = w.position;
          f10 = CircuitBreakers.read(b, p, p + size);
          p += size;
          break;
        }
        case 154: {
          const size = w.readDelimited(b, p, end, 'xds.Cluster.outlier_detection');
          p = w.position;
          f19 = OutlierDetection.read(b, p, p + size);
          p += size;
          break;
        }
        case 338: {
          const size = w.readDelimited(b, p, end, 'xds.Cluster.lrs_server');
          p = w.position;
          f42 = ConfigSource.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Cluster');
      }
    }
    w.leave();
    return { name: f1, type: f2, edsClusterConfig: f3, lbPolicy: f6, circuitBreakers: f10, outlierDetection: f19, lrsServer: f42 };
  },
};

export interface EdsClusterConfig {
  edsConfig: ConfigSource | undefined;
}

export const EdsClusterConfig: MessageType<EdsClusterConfig> = {
  name: 'xds.EdsClusterConfig',
  fields: [
    { name: 'eds_config', jsonName: 'edsConfig', key: 'edsConfig', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => ConfigSource as MessageType<unknown> },
  ],
  create(init?: Partial<EdsClusterConfig>): EdsClusterConfig {
    return {
      edsConfig: init?.edsConfig,
    };
  },
  size(m: EdsClusterConfig): number {
    let n = 0;
    if (m.edsConfig !== undefined) n += 1 + w.delimitedSize(ConfigSource.size(m.edsConfig));
    return n;
  },
  write(m: EdsClusterConfig, b: Buffer, offset: number): number {
    let p = offset;
    if (m.edsConfig !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, ConfigSource.size(m.edsConfig));
      p = ConfigSource.write(m.edsConfig, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): EdsClusterConfig {
    w.enter('xds.EdsClusterConfig', start);
    let p = start;
    let f1: ConfigSource | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.EdsClusterConfig');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.EdsClusterConfig.eds_config');
          p = w.position;
          f1 = ConfigSource.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.EdsClusterConfig');
      }
    }
    w.leave();
    return { edsConfig: f1 };
  },
};

export interface CircuitBreakers {
  thresholds: Thresholds[];
}

export const CircuitBreakers: MessageType<CircuitBreakers> = {
  name: 'xds.CircuitBreakers',
  fields: [
    { name: 'thresholds', jsonName: 'thresholds', key: 'thresholds', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Thresholds as MessageType<unknown> },
  ],
  create(init?: Partial<CircuitBreakers>): CircuitBreakers {
    return {
      thresholds: init?.thresholds ?? [],
    };
  },
  size(m: CircuitBreakers): number {
    let n = 0;
    for (const v of m.thresholds) n += 1 + w.delimitedSize(Thresholds.size(v));
    return n;
  },
  write(m: CircuitBreakers, b: Buffer, offset: number): number {
    let p = offset;
    for (const v of m.thresholds) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Thresholds.size(v));
      p = Thresholds.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): CircuitBreakers {
    w.enter('xds.CircuitBreakers', start);
    let p = start;
    const f1: Thresholds[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.CircuitBreakers');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.CircuitBreakers.thresholds');
          p = w.position;
          f1.push(Thresholds.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.CircuitBreakers');
      }
    }
    w.leave();
    return { thresholds: f1 };
  },
};

export interface Thresholds {
  maxRequests: UInt32Value | undefined;
}

export const Thresholds: MessageType<Thresholds> = {
  name: 'xds.Thresholds',
  fields: [
    { name: 'max_requests', jsonName: 'maxRequests', key: 'maxRequests', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
  ],
  create(init?: Partial<Thresholds>): Thresholds {
    return {
      maxRequests: init?.maxRequests,
    };
  },
  size(m: Thresholds): number {
    let n = 0;
    if (m.maxRequests !== undefined) n += 1 + w.delimitedSize(UInt32Value.size(m.maxRequests));
    return n;
  },
  write(m: Thresholds, b: Buffer, offset: number): number {
    let p = offset;
    if (m.maxRequests !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, UInt32Value.size(m.maxRequests));
      p = UInt32Value.write(m.maxRequests, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Thresholds {
    w.enter('xds.Thresholds', start);
    let p = start;
    let f4: UInt32Value | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Thresholds');
      p = w.position;
      switch (tag) {
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.Thresholds.max_requests');
          p = w.position;
          f4 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Thresholds');
      }
    }
    w.leave();
    return { maxRequests: f4 };
  },
};

export interface OutlierDetection {
  interval: Duration | undefined;
  baseEjectionTime: Duration | undefined;
  maxEjectionPercent: UInt32Value | undefined;
  enforcingSuccessRate: UInt32Value | undefined;
  failurePercentageThreshold: UInt32Value | undefined;
  enforcingFailurePercentage: UInt32Value | undefined;
  failurePercentageMinimumHosts: UInt32Value | undefined;
  failurePercentageRequestVolume: UInt32Value | undefined;
  maxEjectionTime: Duration | undefined;
}

export const OutlierDetection: MessageType<OutlierDetection> = {
  name: 'xds.OutlierDetection',
  fields: [
    { name: 'interval', jsonName: 'interval', key: 'interval', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Duration as MessageType<unknown> },
    { name: 'base_ejection_time', jsonName: 'baseEjectionTime', key: 'baseEjectionTime', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Duration as MessageType<unknown> },
    { name: 'max_ejection_percent', jsonName: 'maxEjectionPercent', key: 'maxEjectionPercent', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'enforcing_success_rate', jsonName: 'enforcingSuccessRate', key: 'enforcingSuccessRate', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'failure_percentage_threshold', jsonName: 'failurePercentageThreshold', key: 'failurePercentageThreshold', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'enforcing_failure_percentage', jsonName: 'enforcingFailurePercentage', key: 'enforcingFailurePercentage', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'failure_percentage_minimum_hosts', jsonName: 'failurePercentageMinimumHosts', key: 'failurePercentageMinimumHosts', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'failure_percentage_request_volume', jsonName: 'failurePercentageRequestVolume', key: 'failurePercentageRequestVolume', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'max_ejection_time', jsonName: 'maxEjectionTime', key: 'maxEjectionTime', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Duration as MessageType<unknown> },
  ],
  create(init?: Partial<OutlierDetection>): OutlierDetection {
    return {
      interval: init?.interval,
      baseEjectionTime: init?.baseEjectionTime,
      maxEjectionPercent: init?.maxEjectionPercent,
      enforcingSuccessRate: init?.enforcingSuccessRate,
      failurePercentageThreshold: init?.failurePercentageThreshold,
      enforcingFailurePercentage: init?.enforcingFailurePercentage,
      failurePercentageMinimumHosts: init?.failurePercentageMinimumHosts,
      failurePercentageRequestVolume: init?.failurePercentageRequestVolume,
      maxEjectionTime: init?.maxEjectionTime,
    };
  },
  size(m: OutlierDetection): number {
    let n = 0;
    if (m.interval !== undefined) n += 1 + w.delimitedSize(Duration.size(m.interval));
    if (m.baseEjectionTime !== undefined) n += 1 + w.delimitedSize(Duration.size(m.baseEjectionTime));
    if (m.maxEjectionPercent !== undefined) n += 1 + w.delimitedSize(UInt32Value.size(m.maxEjectionPercent));
    if (m.enforcingSuccessRate !== undefined) n += 1 + w.delimitedSize(UInt32Value.size(m.enforcingSuccessRate));
    if (m.failurePercentageThreshold !== undefined) n += 2 + w.delimitedSize(UInt32Value.size(m.failurePercentageThreshold));
    if (m.enforcingFailurePercentage !== undefined) n += 2 + w.delimitedSize(UInt32Value.size(m.enforcingFailurePercentage));
    if (m.failurePercentageMinimumHosts !== undefined) n += 2 + w.delimitedSize(UInt32Value.size(m.failurePercentageMinimumHosts));
    if (m.failurePercentageRequestVolume !== undefined) n += 2 + w.delimitedSize(UInt32Value.size(m.failurePercentageRequestVolume));
    if (m.maxEjectionTime !== undefined) n += 2 + w.delimitedSize(Duration.size(m.maxEjectionTime));
    return n;
  },
  write(m: OutlierDetection, b: Buffer, offset: number): number {
    let p = offset;
    if (m.interval !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, Duration.size(m.interval));
      p = Duration.write(m.interval, b, p);
    }
    if (m.baseEjectionTime !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, Duration.size(m.baseEjectionTime));
      p = Duration.write(m.baseEjectionTime, b, p);
    }
    if (m.maxEjectionPercent !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, UInt32Value.size(m.maxEjectionPercent));
      p = UInt32Value.write(m.maxEjectionPercent, b, p);
    }
    if (m.enforcingSuccessRate !== undefined) {
      b[p++] = 50;
      p = w.writeVarint(b, p, UInt32Value.size(m.enforcingSuccessRate));
      p = UInt32Value.write(m.enforcingSuccessRate, b, p);
    }
    if (m.failurePercentageThreshold !== undefined) {
      b[p++] = 130;
      b[p++] = 1;
      p = w.writeVarint(b, p, UInt32Value.size(m.failurePercentageThreshold));
      p = UInt32Value.write(m.failurePercentageThreshold, b, p);
    }
    if (m.enforcingFailurePercentage !== undefined) {
      b[p++] = 138;
      b[p++] = 1;
      p = w.writeVarint(b, p, UInt32Value.size(m.enforcingFailurePercentage));
      p = UInt32Value.write(m.enforcingFailurePercentage, b, p);
    }
    if (m.failurePercentageMinimumHosts !== undefined) {
      b[p++] = 154;
      b[p++] = 1;
      p = w.writeVarint(b, p, UInt32Value.size(m.failurePercentageMinimumHosts));
      p = UInt32Value.write(m.failurePercentageMinimumHosts, b, p);
    }
    if (m.failurePercentageRequestVolume !== undefined) {
      b[p++] = 162;
      b[p++] = 1;
      p = w.writeVarint(b, p, UInt32Value.size(m.failurePercentageRequestVolume));
      p = UInt32Value.write(m.failurePercentageRequestVolume, b, p);
    }
    if (m.maxEjectionTime !== undefined) {
      b[p++] = 170;
      b[p++] = 1;
      p = w.writeVarint(b, p, Duration.size(m.maxEjectionTime));
      p = Duration.write(m.maxEjectionTime, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): OutlierDetection {
    w.enter('xds.OutlierDetection', start);
    let p = start;
    let f2: Duration | undefined = undefined;
    let f3: Duration | undefined = undefined;
    let f4: UInt32Value | undefined = undefined;
    let f6: UInt32Value | undefined = undefined;
    let f16: UInt32Value | undefined = undefined;
    let f17: UInt32Value | undefined = undefined;
    let f19: UInt32Value | undefined = undefined;
    let f20: UInt32Value | undefined = undefined;
    let f21: Duration | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.OutlierDetection');
      p = w.position;
      switch (tag) {
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.interval');
          p = w.position;
          f2 = Duration.read(b, p, p + size);
          p += size;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.base_ejection_time');
          p = w.position;
          f3 = Duration.read(b, p, p + size);
          p += size;
          break;
        }
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.max_ejection_percent');
          p = w.position;
          f4 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 50: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.enforcing_success_rate');
          p = w.position;
          f6 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 130: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.failure_percentage_threshold');
          p = w.position;
          f16 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 138: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.enforcing_failure_percentage');
          p = w.position;
          f17 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 154: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.failure_percentage_minimum_hosts');
          p = w.position;
          f19 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 162: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.failure_percentage_request_volume');
          p = w.position;
          f20 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 170: {
          const size = w.readDelimited(b, p, end, 'xds.OutlierDetection.max_ejection_time');
          p = w.position;
          f21 = Duration.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.OutlierDetection');
      }
    }
    w.leave();
    return { interval: f2, baseEjectionTime: f3, maxEjectionPercent: f4, enforcingSuccessRate: f6, failurePercentageThreshold: f16, enforcingFailurePercentage: f17, failurePercentageMinimumHosts: f19, failurePercentageRequestVolume: f20, maxEjectionTime: f21 };
  },
};

export interface ClusterLoadAssignment {
  clusterName: string;
  endpoints: LocalityLbEndpoints[];
}

export const ClusterLoadAssignment: MessageType<ClusterLoadAssignment> = {
  name: 'xds.ClusterLoadAssignment',
  fields: [
    { name: 'cluster_name', jsonName: 'clusterName', key: 'clusterName', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'endpoints', jsonName: 'endpoints', key: 'endpoints', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => LocalityLbEndpoints as MessageType<unknown> },
  ],
  create(init?: Partial<ClusterLoadAssignment>): ClusterLoadAssignment {
    return {
      clusterName: init?.clusterName ?? '',
      endpoints: init?.endpoints ?? [],
    };
  },
  size(m: ClusterLoadAssignment): number {
    let n = 0;
    if (m.clusterName !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.clusterName));
    for (const v of m.endpoints) n += 1 + w.delimitedSize(LocalityLbEndpoints.size(v));
    return n;
  },
  write(m: ClusterLoadAssignment, b: Buffer, offset: number): number {
    let p = offset;
    if (m.clusterName !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.clusterName);
    }
    for (const v of m.endpoints) {
      b[p++] = 18;
      p = w.writeVarint(b, p, LocalityLbEndpoints.size(v));
      p = LocalityLbEndpoints.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ClusterLoadAssignment {
    w.enter('xds.ClusterLoadAssignment', start);
    let p = start;
    let f1: string = '';
    const f2: LocalityLbEndpoints[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.ClusterLoadAssignment');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.ClusterLoadAssignment.cluster_name');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.ClusterLoadAssignment.endpoints');
          p = w.position;
          f2.push(LocalityLbEndpoints.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.ClusterLoadAssignment');
      }
    }
    w.leave();
    return { clusterName: f1, endpoints: f2 };
  },
};

export interface LocalityLbEndpoints {
  locality: Locality | undefined;
  lbEndpoints: LbEndpoint[];
  loadBalancingWeight: UInt32Value | undefined;
  priority: number;
}

export const LocalityLbEndpoints: MessageType<LocalityLbEndpoints> = {
  name: 'xds.LocalityLbEndpoints',
  fields: [
    { name: 'locality', jsonName: 'locality', key: 'locality', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Locality as MessageType<unknown> },
    { name: 'lb_endpoints', jsonName: 'lbEndpoints', key: 'lbEndpoints', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => LbEndpoint as MessageType<unknown> },
    { name: 'load_balancing_weight', jsonName: 'loadBalancingWeight', key: 'loadBalancingWeight', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
    { name: 'priority', jsonName: 'priority', key: 'priority', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LocalityLbEndpoints>): LocalityLbEndpoints {
    return {
      locality: init?.locality,
      lbEndpoints: init?.lbEndpoints ?? [],
      loadBalancingWeight: init?.loadBalancingWeight,
      priority: init?.priority ?? 0,
    };
  },
  size(m: LocalityLbEndpoints): number {
    let n = 0;
    if (m.locality !== undefined) n += 1 + w.delimitedSize(Locality.size(m.locality));
    for (const v of m.lbEndpoints) n += 1 + w.delimitedSize(LbEndpoint.size(v));
    if (m.loadBalancingWeight !== undefined) n += 1 + w.delimitedSize(UInt32Value.size(m.loadBalancingWeight));
    if (m.priority !== 0) n += 1 + w.varintSize(m.priority);
    return n;
  },
  write(m: LocalityLbEndpoints, b: Buffer, offset: number): number {
    let p = offset;
    if (m.locality !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Locality.size(m.locality));
      p = Locality.write(m.locality, b, p);
    }
    for (const v of m.lbEndpoints) {
      b[p++] = 18;
      p = w.writeVarint(b, p, LbEndpoint.size(v));
      p = LbEndpoint.write(v, b, p);
    }
    if (m.loadBalancingWeight !== undefined) {
      b[p++] = 26;
      p = w.writeVarint(b, p, UInt32Value.size(m.loadBalancingWeight));
      p = UInt32Value.write(m.loadBalancingWeight, b, p);
    }
    if (m.priority !== 0) {
      b[p++] = 40;
      p = w.writeVarint(b, p, m.priority);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LocalityLbEndpoints {
    w.enter('xds.LocalityLbEndpoints', start);
    let p = start;
    let f1: Locality | undefined = undefined;
    const f2: LbEndpoint[] = [];
    let f3: UInt32Value | undefined = undefined;
    let f5: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.LocalityLbEndpoints');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.LocalityLbEndpoints.locality');
          p = w.position;
          f1 = Locality.read(b, p, p + size);
          p += size;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.LocalityLbEndpoints.lb_endpoints');
          p = w.position;
          f2.push(LbEndpoint.read(b, p, p + size));
          p += size;
          break;
        }
        case 26: {
          const size = w.readDelimited(b, p, end, 'xds.LocalityLbEndpoints.load_balancing_weight');
          p = w.position;
          f3 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        case 40: {
          f5 = w.readUint32(b, p, end, 'xds.LocalityLbEndpoints.priority');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.LocalityLbEndpoints');
      }
    }
    w.leave();
    return { locality: f1, lbEndpoints: f2, loadBalancingWeight: f3, priority: f5 };
  },
};

export interface LbEndpoint {
  endpoint: Endpoint | undefined;
  healthStatus: HealthStatus;
  loadBalancingWeight: UInt32Value | undefined;
}

export const LbEndpoint: MessageType<LbEndpoint> = {
  name: 'xds.LbEndpoint',
  fields: [
    { name: 'endpoint', jsonName: 'endpoint', key: 'endpoint', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Endpoint as MessageType<unknown> },
    { name: 'health_status', jsonName: 'healthStatus', key: 'healthStatus', kind: 'enum', repeated: false, asNumber: false, oneof: undefined, enumNames: { 0: 'UNKNOWN', 1: 'HEALTHY', 3: 'DRAINING' }, messageType: undefined },
    { name: 'load_balancing_weight', jsonName: 'loadBalancingWeight', key: 'loadBalancingWeight', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UInt32Value as MessageType<unknown> },
  ],
  create(init?: Partial<LbEndpoint>): LbEndpoint {
    return {
      endpoint: init?.endpoint,
      healthStatus: init?.healthStatus ?? 0,
      loadBalancingWeight: init?.loadBalancingWeight,
    };
  },
  size(m: LbEndpoint): number {
    let n = 0;
    if (m.endpoint !== undefined) n += 1 + w.delimitedSize(Endpoint.size(m.endpoint));
    if (m.healthStatus !== 0) n += 1 + w.varintSize(m.healthStatus);
    if (m.loadBalancingWeight !== undefined) n += 1 + w.delimitedSize(UInt32Value.size(m.loadBalancingWeight));
    return n;
  },
  write(m: LbEndpoint, b: Buffer, offset: number): number {
    let p = offset;
    if (m.endpoint !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Endpoint.size(m.endpoint));
      p = Endpoint.write(m.endpoint, b, p);
    }
    if (m.healthStatus !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.healthStatus);
    }
    if (m.loadBalancingWeight !== undefined) {
      b[p++] = 34;
      p = w.writeVarint(b, p, UInt32Value.size(m.loadBalancingWeight));
      p = UInt32Value.write(m.loadBalancingWeight, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LbEndpoint {
    w.enter('xds.LbEndpoint', start);
    let p = start;
    let f1: Endpoint | undefined = undefined;
    let f2: HealthStatus = 0;
    let f4: UInt32Value | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.LbEndpoint');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.LbEndpoint.endpoint');
          p = w.position;
          f1 = Endpoint.read(b, p, p + size);
          p += size;
          break;
        }
        case 16: {
          f2 = w.readInt32(b, p, end, 'xds.LbEndpoint.health_status');
          p = w.position;
          break;
        }
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.LbEndpoint.load_balancing_weight');
          p = w.position;
          f4 = UInt32Value.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.LbEndpoint');
      }
    }
    w.leave();
    return { endpoint: f1, healthStatus: f2, loadBalancingWeight: f4 };
  },
};

export interface Endpoint {
  address: Address | undefined;
  additionalAddresses: AdditionalAddress[];
}

export const Endpoint: MessageType<Endpoint> = {
  name: 'xds.Endpoint',
  fields: [
    { name: 'address', jsonName: 'address', key: 'address', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Address as MessageType<unknown> },
    { name: 'additional_addresses', jsonName: 'additionalAddresses', key: 'additionalAddresses', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => AdditionalAddress as MessageType<unknown> },
  ],
  create(init?: Partial<Endpoint>): Endpoint {
    return {
      address: init?.address,
      additionalAddresses: init?.additionalAddresses ?? [],
    };
  },
  size(m: Endpoint): number {
    let n = 0;
    if (m.address !== undefined) n += 1 + w.delimitedSize(Address.size(m.address));
    for (const v of m.additionalAddresses) n += 1 + w.delimitedSize(AdditionalAddress.size(v));
    return n;
  },
  write(m: Endpoint, b: Buffer, offset: number): number {
    let p = offset;
    if (m.address !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Address.size(m.address));
      p = Address.write(m.address, b, p);
    }
    for (const v of m.additionalAddresses) {
      b[p++] = 34;
      p = w.writeVarint(b, p, AdditionalAddress.size(v));
      p = AdditionalAddress.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Endpoint {
    w.enter('xds.Endpoint', start);
    let p = start;
    let f1: Address | undefined = undefined;
    const f4: AdditionalAddress[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Endpoint');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.Endpoint.address');
          p = w.position;
          f1 = Address.read(b, p, p + size);
          p += size;
          break;
        }
        case 34: {
          const size = w.readDelimited(b, p, end, 'xds.Endpoint.additional_addresses');
          p = w.position;
          f4.push(AdditionalAddress.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Endpoint');
      }
    }
    w.leave();
    return { address: f1, additionalAddresses: f4 };
  },
};

export interface AdditionalAddress {
  address: Address | undefined;
}

export const AdditionalAddress: MessageType<AdditionalAddress> = {
  name: 'xds.AdditionalAddress',
  fields: [
    { name: 'address', jsonName: 'address', key: 'address', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Address as MessageType<unknown> },
  ],
  create(init?: Partial<AdditionalAddress>): AdditionalAddress {
    return {
      address: init?.address,
    };
  },
  size(m: AdditionalAddress): number {
    let n = 0;
    if (m.address !== undefined) n += 1 + w.delimitedSize(Address.size(m.address));
    return n;
  },
  write(m: AdditionalAddress, b: Buffer, offset: number): number {
    let p = offset;
    if (m.address !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Address.size(m.address));
      p = Address.write(m.address, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): AdditionalAddress {
    w.enter('xds.AdditionalAddress', start);
    let p = start;
    let f1: Address | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.AdditionalAddress');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.AdditionalAddress.address');
          p = w.position;
          f1 = Address.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.AdditionalAddress');
      }
    }
    w.leave();
    return { address: f1 };
  },
};

export interface Address {
  socketAddress: SocketAddress | undefined;
}

export const Address: MessageType<Address> = {
  name: 'xds.Address',
  fields: [
    { name: 'socket_address', jsonName: 'socketAddress', key: 'socketAddress', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => SocketAddress as MessageType<unknown> },
  ],
  create(init?: Partial<Address>): Address {
    return {
      socketAddress: init?.socketAddress,
    };
  },
  size(m: Address): number {
    let n = 0;
    if (m.socketAddress !== undefined) n += 1 + w.delimitedSize(SocketAddress.size(m.socketAddress));
    return n;
  },
  write(m: Address, b: Buffer, offset: number): number {
    let p = offset;
    if (m.socketAddress !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, SocketAddress.size(m.socketAddress));
      p = SocketAddress.write(m.socketAddress, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): Address {
    w.enter('xds.Address', start);
    let p = start;
    let f1: SocketAddress | undefined = undefined;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.Address');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.Address.socket_address');
          p = w.position;
          f1 = SocketAddress.read(b, p, p + size);
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.Address');
      }
    }
    w.leave();
    return { socketAddress: f1 };
  },
};

export interface SocketAddress {
  address: string;
  portValue: number;
}

export const SocketAddress: MessageType<SocketAddress> = {
  name: 'xds.SocketAddress',
  fields: [
    { name: 'address', jsonName: 'address', key: 'address', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'port_value', jsonName: 'portValue', key: 'portValue', kind: 'uint32', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<SocketAddress>): SocketAddress {
    return {
      address: init?.address ?? '',
      portValue: init?.portValue ?? 0,
    };
  },
  size(m: SocketAddress): number {
    let n = 0;
    if (m.address !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.address));
    if (m.portValue !== 0) n += 1 + w.varintSize(m.portValue);
    return n;
  },
  write(m: SocketAddress, b: Buffer, offset: number): number {
    let p = offset;
    if (m.address !== '') {
      b[p++] = 18;
      p = w.writeString(b, p, m.address);
    }
    if (m.portValue !== 0) {
      b[p++] = 24;
      p = w.writeVarint(b, p, m.portValue);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): SocketAddress {
    w.enter('xds.SocketAddress', start);
    let p = start;
    let f2: string = '';
    let f3: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.SocketAddress');
      p = w.position;
      switch (tag) {
        case 18: {
          f2 = w.readString(b, p, end, 'xds.SocketAddress.address');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readUint32(b, p, end, 'xds.SocketAddress.port_value');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.SocketAddress');
      }
    }
    w.leave();
    return { address: f2, portValue: f3 };
  },
};

export interface LoadStatsRequest {
  node: Node | undefined;
  clusterStats: ClusterStats[];
}

export const LoadStatsRequest: MessageType<LoadStatsRequest> = {
  name: 'xds.LoadStatsRequest',
  fields: [
    { name: 'node', jsonName: 'node', key: 'node', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Node as MessageType<unknown> },
    { name: 'cluster_stats', jsonName: 'clusterStats', key: 'clusterStats', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => ClusterStats as MessageType<unknown> },
  ],
  create(init?: Partial<LoadStatsRequest>): LoadStatsRequest {
    return {
      node: init?.node,
      clusterStats: init?.clusterStats ?? [],
    };
  },
  size(m: LoadStatsRequest): number {
    let n = 0;
    if (m.node !== undefined) n += 1 + w.delimitedSize(Node.size(m.node));
    for (const v of m.clusterStats) n += 1 + w.delimitedSize(ClusterStats.size(v));
    return n;
  },
  write(m: LoadStatsRequest, b: Buffer, offset: number): number {
    let p = offset;
    if (m.node !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Node.size(m.node));
      p = Node.write(m.node, b, p);
    }
    for (const v of m.clusterStats) {
      b[p++] = 18;
      p = w.writeVarint(b, p, ClusterStats.size(v));
      p = ClusterStats.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LoadStatsRequest {
    w.enter('xds.LoadStatsRequest', start);
    let p = start;
    let f1: Node | undefined = undefined;
    const f2: ClusterStats[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.LoadStatsRequest');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.LoadStatsRequest.node');
          p = w.position;
          f1 = Node.read(b, p, p + size);
          p += size;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.LoadStatsRequest.cluster_stats');
          p = w.position;
          f2.push(ClusterStats.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.LoadStatsRequest');
      }
    }
    w.leave();
    return { node: f1, clusterStats: f2 };
  },
};

export interface LoadStatsResponse {
  loadReportingInterval: Duration | undefined;
  sendAllClusters: boolean;
}

export const LoadStatsResponse: MessageType<LoadStatsResponse> = {
  name: 'xds.LoadStatsResponse',
  fields: [
    { name: 'load_reporting_interval', jsonName: 'loadReportingInterval', key: 'loadReportingInterval', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Duration as MessageType<unknown> },
    { name: 'send_all_clusters', jsonName: 'sendAllClusters', key: 'sendAllClusters', kind: 'bool', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<LoadStatsResponse>): LoadStatsResponse {
    return {
      loadReportingInterval: init?.loadReportingInterval,
      sendAllClusters: init?.sendAllClusters ?? false,
    };
  },
  size(m: LoadStatsResponse): number {
    let n = 0;
    if (m.loadReportingInterval !== undefined) n += 1 + w.delimitedSize(Duration.size(m.loadReportingInterval));
    if (m.sendAllClusters) n += 1 + 1;
    return n;
  },
  write(m: LoadStatsResponse, b: Buffer, offset: number): number {
    let p = offset;
    if (m.loadReportingInterval !== undefined) {
      b[p++] = 18;
      p = w.writeVarint(b, p, Duration.size(m.loadReportingInterval));
      p = Duration.write(m.loadReportingInterval, b, p);
    }
    if (m.sendAllClusters) {
      b[p++] = 32;
      b[p++] = 1;
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): LoadStatsResponse {
    w.enter('xds.LoadStatsResponse', start);
    let p = start;
    let f2: Duration | undefined = undefined;
    let f4: boolean = false;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.LoadStatsResponse');
      p = w.position;
      switch (tag) {
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.LoadStatsResponse.load_reporting_interval');
          p = w.position;
          f2 = Duration.read(b, p, p + size);
          p += size;
          break;
        }
        case 32: {
          f4 = w.readBool(b, p, end, 'xds.LoadStatsResponse.send_all_clusters');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.LoadStatsResponse');
      }
    }
    w.leave();
    return { loadReportingInterval: f2, sendAllClusters: f4 };
  },
};

export interface ClusterStats {
  clusterName: string;
  upstreamLocalityStats: UpstreamLocalityStats[];
}

export const ClusterStats: MessageType<ClusterStats> = {
  name: 'xds.ClusterStats',
  fields: [
    { name: 'cluster_name', jsonName: 'clusterName', key: 'clusterName', kind: 'string', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'upstream_locality_stats', jsonName: 'upstreamLocalityStats', key: 'upstreamLocalityStats', kind: 'message', repeated: true, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => UpstreamLocalityStats as MessageType<unknown> },
  ],
  create(init?: Partial<ClusterStats>): ClusterStats {
    return {
      clusterName: init?.clusterName ?? '',
      upstreamLocalityStats: init?.upstreamLocalityStats ?? [],
    };
  },
  size(m: ClusterStats): number {
    let n = 0;
    if (m.clusterName !== '') n += 1 + w.delimitedSize(Buffer.byteLength(m.clusterName));
    for (const v of m.upstreamLocalityStats) n += 1 + w.delimitedSize(UpstreamLocalityStats.size(v));
    return n;
  },
  write(m: ClusterStats, b: Buffer, offset: number): number {
    let p = offset;
    if (m.clusterName !== '') {
      b[p++] = 10;
      p = w.writeString(b, p, m.clusterName);
    }
    for (const v of m.upstreamLocalityStats) {
      b[p++] = 18;
      p = w.writeVarint(b, p, UpstreamLocalityStats.size(v));
      p = UpstreamLocalityStats.write(v, b, p);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): ClusterStats {
    w.enter('xds.ClusterStats', start);
    let p = start;
    let f1: string = '';
    const f2: UpstreamLocalityStats[] = [];
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.ClusterStats');
      p = w.position;
      switch (tag) {
        case 10: {
          f1 = w.readString(b, p, end, 'xds.ClusterStats.cluster_name');
          p = w.position;
          break;
        }
        case 18: {
          const size = w.readDelimited(b, p, end, 'xds.ClusterStats.upstream_locality_stats');
          p = w.position;
          f2.push(UpstreamLocalityStats.read(b, p, p + size));
          p += size;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.ClusterStats');
      }
    }
    w.leave();
    return { clusterName: f1, upstreamLocalityStats: f2 };
  },
};

export interface UpstreamLocalityStats {
  locality: Locality | undefined;
  totalSuccessfulRequests: number;
  totalRequestsInProgress: number;
  totalErrorRequests: number;
}

export const UpstreamLocalityStats: MessageType<UpstreamLocalityStats> = {
  name: 'xds.UpstreamLocalityStats',
  fields: [
    { name: 'locality', jsonName: 'locality', key: 'locality', kind: 'message', repeated: false, asNumber: false, oneof: undefined, enumNames: undefined, messageType: () => Locality as MessageType<unknown> },
    { name: 'total_successful_requests', jsonName: 'totalSuccessfulRequests', key: 'totalSuccessfulRequests', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'total_requests_in_progress', jsonName: 'totalRequestsInProgress', key: 'totalRequestsInProgress', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
    { name: 'total_error_requests', jsonName: 'totalErrorRequests', key: 'totalErrorRequests', kind: 'uint64', repeated: false, asNumber: true, oneof: undefined, enumNames: undefined, messageType: undefined },
  ],
  create(init?: Partial<UpstreamLocalityStats>): UpstreamLocalityStats {
    return {
      locality: init?.locality,
      totalSuccessfulRequests: init?.totalSuccessfulRequests ?? 0,
      totalRequestsInProgress: init?.totalRequestsInProgress ?? 0,
      totalErrorRequests: init?.totalErrorRequests ?? 0,
    };
  },
  size(m: UpstreamLocalityStats): number {
    let n = 0;
    if (m.locality !== undefined) n += 1 + w.delimitedSize(Locality.size(m.locality));
    if (m.totalSuccessfulRequests !== 0) n += 1 + w.varintSize(m.totalSuccessfulRequests);
    if (m.totalRequestsInProgress !== 0) n += 1 + w.varintSize(m.totalRequestsInProgress);
    if (m.totalErrorRequests !== 0) n += 1 + w.varintSize(m.totalErrorRequests);
    return n;
  },
  write(m: UpstreamLocalityStats, b: Buffer, offset: number): number {
    let p = offset;
    if (m.locality !== undefined) {
      b[p++] = 10;
      p = w.writeVarint(b, p, Locality.size(m.locality));
      p = Locality.write(m.locality, b, p);
    }
    if (m.totalSuccessfulRequests !== 0) {
      b[p++] = 16;
      p = w.writeVarint(b, p, m.totalSuccessfulRequests);
    }
    if (m.totalRequestsInProgress !== 0) {
      b[p++] = 24;
      p = w.writeVarint(b, p, m.totalRequestsInProgress);
    }
    if (m.totalErrorRequests !== 0) {
      b[p++] = 32;
      p = w.writeVarint(b, p, m.totalErrorRequests);
    }
    return p;
  },
  read(b: Buffer, start: number, end: number): UpstreamLocalityStats {
    w.enter('xds.UpstreamLocalityStats', start);
    let p = start;
    let f1: Locality | undefined = undefined;
    let f2: number = 0;
    let f3: number = 0;
    let f4: number = 0;
    while (p < end) {
      const tag = w.readLength(b, p, end, 'xds.UpstreamLocalityStats');
      p = w.position;
      switch (tag) {
        case 10: {
          const size = w.readDelimited(b, p, end, 'xds.UpstreamLocalityStats.locality');
          p = w.position;
          f1 = Locality.read(b, p, p + size);
          p += size;
          break;
        }
        case 16: {
          f2 = w.readUint64(b, p, end, 'xds.UpstreamLocalityStats.total_successful_requests');
          p = w.position;
          break;
        }
        case 24: {
          f3 = w.readUint64(b, p, end, 'xds.UpstreamLocalityStats.total_requests_in_progress');
          p = w.position;
          break;
        }
        case 32: {
          f4 = w.readUint64(b, p, end, 'xds.UpstreamLocalityStats.total_error_requests');
          p = w.position;
          break;
        }
        default:
          p = w.skip(b, p, end, tag, 'xds.UpstreamLocalityStats');
      }
    }
    w.leave();
    return { locality: f1, totalSuccessfulRequests: f2, totalRequestsInProgress: f3, totalErrorRequests: f4 };
  },
};

