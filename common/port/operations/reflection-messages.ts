// The wire format of server reflection (proto/reflection_v1.proto). It is written by hand because
// only the presence of a field shows which question a request asks: `list_services` is usually sent
// empty, and the generated codecs do not report the presence of scalars. A response repeats the
// exact bytes of its request.

import type { Codec } from '../../wire/protobuf/codec.ts';
import { bytesField, numberField, textField } from '../../wire/protobuf/encode-field.ts';
import * as w from '../../wire/protobuf/wire.ts';

export type ReflectionQuestion =
  | { readonly kind: 'fileByName'; readonly name: string }
  | { readonly kind: 'fileOfSymbol'; readonly name: string }
  | { readonly kind: 'fileOfExtension' }
  | { readonly kind: 'extensionsOf'; readonly name: string }
  | { readonly kind: 'services' }
  | { readonly kind: 'none' };

export interface ReflectionRequest {
  readonly host: string;
  readonly question: ReflectionQuestion;
  /** The whole message. */
  readonly bytes: Buffer;
}

export type ReflectionAnswer =
  | { readonly kind: 'files'; readonly descriptors: readonly Buffer[] }
  | { readonly kind: 'extensions'; readonly typeName: string }
  | { readonly kind: 'services'; readonly names: readonly string[] }
  | { readonly kind: 'error'; readonly status: number; readonly message: string };

const requestName = 'grpc.reflection.v1.ServerReflectionRequest';

export const reflectionRequest: Codec<ReflectionRequest> = {
  name: requestName,
  size: ({ bytes }) => bytes.length,
  write: ({ bytes }, target, offset) => offset + bytes.copy(target, offset),
  read(source, start, end) {
    let host = '';
    let question: ReflectionQuestion = { kind: 'none' };
    for (let at = start; at < end;) {
      const tag = w.readLength(source, at, end, requestName);
      const field = fields[tag];
      if (field === undefined) at = w.skip(source, w.position, end, tag, requestName);
      else {
        const content = w.readBytes(source, w.position, end, `${requestName}.${field.name}`);
        at = w.position;
        if (field.question === undefined) host = content.toString();
        else question = field.question(content.toString());
      }
    }
    return { host, question, bytes: Buffer.from(source.subarray(start, end)) };
  },
};

interface RequestField {
  readonly name: string;
  /** Absent for the host. */
  readonly question?: (content: string) => ReflectionQuestion;
}

/** Keyed by tag: field number * 8 + 2. */
const fields: Readonly<Record<number, RequestField>> = {
  10: { name: 'host' },
  26: { name: 'file_by_filename', question: (name) => ({ kind: 'fileByName', name }) },
  34: { name: 'file_containing_symbol', question: (name) => ({ kind: 'fileOfSymbol', name }) },
  42: { name: 'file_containing_extension', question: () => ({ kind: 'fileOfExtension' }) },
  50: { name: 'all_extension_numbers_of_type', question: (name) => ({ kind: 'extensionsOf', name }) },
  58: { name: 'list_services', question: () => ({ kind: 'services' }) },
};

/** Encodes a ServerReflectionResponse. */
export function encodeReflectionResponse({ host, bytes }: ReflectionRequest, answer: ReflectionAnswer): Buffer {
  return Buffer.concat([textField(1, host), bytesField(2, bytes), encodeAnswer(answer)]);
}

function encodeAnswer(answer: ReflectionAnswer): Buffer {
  switch (answer.kind) {
    case 'files':
      return bytesField(4, Buffer.concat(answer.descriptors.map((descriptor) => bytesField(1, descriptor))));
    case 'extensions':
      return bytesField(5, textField(1, answer.typeName));
    case 'services':
      return bytesField(6, Buffer.concat(answer.names.map((name) => bytesField(1, textField(1, name)))));
    default:
      return bytesField(7, Buffer.concat([numberField(1, answer.status), textField(2, answer.message)]));
  }
}

/** Responses are already encoded. */
export const reflectionResponse: Codec<Buffer> = {
  name: 'grpc.reflection.v1.ServerReflectionResponse',
  size: (message) => message.length,
  write: (message, target, offset) => offset + message.copy(target, offset),
  read: (source, start, end) => source.subarray(start, end),
};
