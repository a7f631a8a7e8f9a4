// Reads our .proto files with protobufjs, and reduces them to the plain descriptions that codec-generator.ts and
// descriptor-generator.ts turn into code. Only `npm run generate` and the tests load it.

import { basename } from 'node:path';
import protobuf from 'protobufjs';
import { messageOf } from '../../runtime/error-text.ts';

export interface ProtoField {
  readonly name: string;
  readonly number: number;
  /** Scalar type, or the full name of a message or enum. */
  readonly type: string;
  readonly repeated: boolean;
  readonly oneof: string | undefined;
  /** `[jstype = JS_NUMBER]`: a 64-bit field whose values are safe integers. */
  readonly asNumber: boolean;
}

export interface ProtoMessage {
  readonly fullName: string;
  readonly fields: ProtoField[];
}

export interface ProtoEnum {
  readonly fullName: string;
  readonly values: { name: string; number: number }[];
}

export interface ProtoRpc {
  readonly name: string;
  readonly request: string;
  readonly response: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  readonly httpPaths: string[];
}

export interface ProtoService {
  readonly fullName: string;
  readonly rpcs: ProtoRpc[];
}

export interface ProtoFile {
  /** The file name as used in imports: without its folder. */
  readonly name: string;
  readonly package: string;
  /** Our own imports only, without Google's annotations. */
  readonly imports: string[];
  readonly messages: ProtoMessage[];
  readonly enums: ProtoEnum[];
  readonly services: ProtoService[];
}

export interface ProtoFiles {
  readonly files: ProtoFile[];
  readonly messages: ProtoMessage[];
  readonly enums: ProtoEnum[];
  readonly services: ProtoService[];
}

/** Parses files that may refer to each other's packages. Throws an Error that names the file or the unknown type. */
export function parseProto(sources: readonly { file: string; text: string }[]): ProtoFiles {
  const root = new protobuf.Root();
  const seen = new Set<protobuf.ReflectionObject>();
  const parsed = sources.map(({ file, text }) => {
    try {
      const result = protobuf.parse(text, root, { keepCase: true });
      // Files may share a package, so each has what the root did not have before it.
      const own = [...declaredIn(root)].filter((object) => !seen.has(object));
      for (const object of own) seen.add(object);
      return { file, result, own };
    } catch (error) {
      throw new Error(`${file}: ${messageOf(error)}`, { cause: error });
    }
  });
  root.resolveAll();
  const files = parsed.map(
    ({ file, own, result }): ProtoFile => ({
      name: basename(file),
      package: result.package ?? '',
      imports: (result.imports ?? []).filter((name) => !name.startsWith('google/')),
      messages: own.filter((object) => object instanceof protobuf.Type).map(messageFrom),
      enums: own.filter((object) => object instanceof protobuf.Enum).map(enumFrom),
      services: own.filter((object) => object instanceof protobuf.Service).map(serviceFrom),
    }),
  );
  return {
    files,
    messages: files.flatMap(({ messages }) => messages),
    enums: files.flatMap(({ enums }) => enums),
    services: files.flatMap(({ services }) => services),
  };
}

/** In the order of the source. */
function* declaredIn(namespace: protobuf.NamespaceBase): Generator<protobuf.ReflectionObject> {
  for (const object of namespace.nestedArray) {
    yield object;
    if (object instanceof protobuf.Namespace) yield* declaredIn(object);
  }
}

const fullNameOf = ({ fullName }: protobuf.ReflectionObject): string => fullName.slice(1);

function messageFrom(type: protobuf.Type): ProtoMessage {
  const fields = type.fieldsArray.map((field) => ({
    name: field.name,
    number: field.id,
    type: field.resolvedType ? fullNameOf(field.resolvedType) : field.type,
    repeated: field.repeated,
    oneof: field.partOf?.name,
    asNumber: field.getOption('jstype') === 'JS_NUMBER',
  }));
  return { fullName: fullNameOf(type), fields };
}

function enumFrom(type: protobuf.Enum): ProtoEnum {
  return {
    fullName: fullNameOf(type),
    values: Object.entries(type.values).map(([name, number]) => ({ name, number })),
  };
}

function serviceFrom(service: protobuf.Service): ProtoService {
  const rpcs = service.methodsArray.map((method) => {
    const rules = (method.parsedOptions ?? []).flatMap((option) => option['(google.api.http)'] ?? []);
    return {
      name: method.name,
      request: fullNameOf(method.resolvedRequestType!),
      response: fullNameOf(method.resolvedResponseType!),
      requestStream: method.requestStream === true,
      responseStream: method.responseStream === true,
      httpPaths: rules.flatMap((rule) => [rule, rule.additional_bindings ?? []].flat()).map(({ post }) => String(post)),
    };
  });
  return { fullName: fullNameOf(service), rpcs };
}
