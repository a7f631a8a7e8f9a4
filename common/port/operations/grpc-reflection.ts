// gRPC server reflection, in both versions: lists the services on this port and the .proto files
// that describe them, for tools like grpcurl that have none of their own. The files are generated
// together with the codecs.

import type { Call, Inbound, Outbound } from '../../wire/api/call.ts';
import { type DescribedFile, describedFiles } from '../../wire/api/generated/descriptors.ts';
import type { Method } from '../../wire/api/method.ts';
import { Status } from '../../wire/api/status.ts';
import type { StreamHandler } from '../../wire/grpc/route.ts';
import type { Codec } from '../../wire/protobuf/codec.ts';
import {
  encodeReflectionResponse,
  type ReflectionAnswer,
  type ReflectionQuestion,
  type ReflectionRequest,
  reflectionRequest,
  reflectionResponse,
} from './reflection-messages.ts';

/** The method of each version. */
export const reflectionMethods: readonly Method[] = ['v1', 'v1alpha'].map((version) => ({
  name: `reflection ${version}`,
  path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
  request: reflectionRequest as Codec<unknown>,
  response: reflectionResponse as Codec<unknown>,
  requestStream: true,
  responseStream: true,
  httpPaths: [],
}));

const filesByName = new Map(describedFiles.map((file) => [file.name, file]));
const filesBySymbol = new Map(describedFiles.flatMap((file) => file.symbols.map((symbol) => [symbol, file] as const)));
const services = describedFiles.flatMap((file) => file.services).sort();

export const serveReflection: StreamHandler = (_call: Call, out: Outbound<unknown>): Inbound<unknown> => ({
  message(message) {
    const request = message as ReflectionRequest;
    out.send(encodeReflectionResponse(request, answer(request.question)));
  },
  end: () => out.end(),
  cancel() {},
});

function answer(question: ReflectionQuestion): ReflectionAnswer {
  switch (question.kind) {
    case 'services':
      return { kind: 'services', names: services };
    case 'fileByName':
      return fileAnswer(filesByName.get(question.name), `no file ${question.name}`);
    case 'fileOfSymbol':
      return fileAnswer(filesBySymbol.get(question.name), `no symbol ${question.name}`);
    case 'extensionsOf':
      // In proto3, only options have extensions, and we define none.
      if (filesBySymbol.has(question.name)) return { kind: 'extensions', typeName: question.name };
      return error(Status.NOT_FOUND, `no type ${question.name}`);
    case 'fileOfExtension':
      return error(Status.NOT_FOUND, 'no such extension');
    default:
      return error(Status.INVALID_ARGUMENT, 'unknown kind of request');
  }
}

function error(status: Status, message: string): ReflectionAnswer {
  return { kind: 'error', status, message };
}

/** The file, followed by all files that it imports, directly or indirectly. */
function fileAnswer(file: DescribedFile | undefined, otherwise: string): ReflectionAnswer {
  if (file === undefined) return error(Status.NOT_FOUND, otherwise);
  const files = new Set([file]);
  // The set grows during the iteration, until it contains every import.
  for (const each of files) for (const name of each.imports) files.add(filesByName.get(name)!);
  return { kind: 'files', descriptors: [...files].map(({ descriptor }) => Buffer.from(descriptor, 'base64')) };
}
