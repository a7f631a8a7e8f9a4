// Reads the target of a check and the fields that only some kinds of targets have. Targets may be
// relative to the service: `http: /healthz`, `tcp: :9090` (check-home.ts).

import { METHODS } from 'node:http';
import { parseHostPort } from '../../common/config/host-port.ts';
import { isMapping } from '../../common/runtime/parsed-values.ts';
import { nameCharsMax } from '../../registry/records/instances/instance.ts';
import type { CheckTarget } from '../checks/check-definition.ts';
import type { SocketTarget, TlsWishes } from '../checks/probe-socket.ts';
import { type FieldPath, type FieldReader, shown } from './field-reader.ts';
import { checkRules, definitionLimits } from './service-definition.ts';

const headerName = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/;
const headerValue = /^[\t\x20-\x7e\x80-\uffff]*$/;
/** No control characters, and no option of the program that gets it. */
const plainName = /^[^-\p{Cc}]\P{Cc}*$/u;
/** Programs cannot get a NUL. */
const argument = /^[^\0]*$/;

type Fields = Readonly<Record<string, unknown>>;

export function optional<T>(fields: Fields, field: string, read: (value: unknown) => T | undefined): T | undefined {
  return fields[field] === undefined ? undefined : read(fields[field]);
}

export interface TargetContext {
  /** 0 if the service has no port. */
  readonly servicePort: number;
  /** Checks may run programs. */
  readonly scriptChecks?: boolean | undefined;
  /** Any word is a method, as in Consul. Our own format takes an unknown one for a mistake. */
  readonly hasAnyMethod?: boolean;
}

/** `path` is that of the check. Returns undefined if there is a problem. */
export function readTarget(
  kind: CheckTarget['kind'],
  fields: Fields,
  path: FieldPath,
  reader: FieldReader,
  context: TargetContext,
): CheckTarget | undefined {
  const at = [...path, kind];
  switch (kind) {
    case 'http':
      return readHttpTarget(fields, path, reader, context);
    case 'ttl': {
      const ttlMs = reader.duration(fields.ttl, at, checkRules.ttl);
      return ttlMs === undefined ? undefined : { kind, ttlMs };
    }
    case 'script': {
      if (!context.scriptChecks) {
        return reader.fail(at, 'scripts run only from files in --config-dir, and with --enable-local-script-checks');
      }
      const command = readCommand(fields.script, at, reader);
      return command === undefined ? undefined : { kind, command };
    }
    case 'os_service': {
      const rule = { lengthMax: nameCharsMax, pattern: plainName, expected: 'the name of a unit or program' };
      const name = reader.text(fields.os_service, at, rule);
      return name === undefined ? undefined : { kind, name };
    }
    case 'alias':
      return readAlias(fields.alias, at, reader);
    case 'grpc': {
      const [, address, service = ''] = /^([^/]*)(?:\/(.*))?$/s.exec(String(fields.grpc)) ?? [];
      const place = readPlace(typeof fields.grpc === 'string' ? address : fields.grpc, at, reader);
      const tls = readTls(fields, path, reader, false);
      return place === undefined ? undefined : { kind, ...place, service, ...tls };
    }
    default: {
      const place = readPlace(fields[kind], at, reader);
      const tls = kind === 'udp' ? {} : readTls(fields, path, reader, kind === 'h2ping');
      return place === undefined ? undefined : { kind, ...place, ...tls };
    }
  }
}

function readPlace(value: unknown, path: FieldPath, reader: FieldReader): { host: string; port: number } | undefined {
  const expected = 'HOST:PORT such as 10.0.0.5:8080, or :8080 on the address of the service';
  const text = reader.text(value, path, { lengthMax: definitionLimits.addressLength + 8, expected });
  if (text === undefined) return undefined;
  const target = parseHostPort(text);
  if (target === undefined || target.port === 0) return reader.fail(path, `expected ${expected}, got ${shown(value)}`);
  return { host: target.host, port: target.port };
}

function readTls(fields: Fields, path: FieldPath, reader: FieldReader, byDefault: boolean): Pick<SocketTarget, 'tls'> {
  const tls = optional(fields, 'tls', (it) => reader.boolean(it, [...path, 'tls'])) ?? byDefault;
  const serverName = readServerName(fields, path, reader) ?? '';
  const skipVerify = readSkipVerify(fields, path, reader);
  if (!tls) warnOfTls({ serverName, skipVerify }, path, reader);
  return tls ? { tls: { serverName, skipVerify } } : {};
}

function warnOfTls({ serverName, skipVerify }: TlsWishes, path: FieldPath, reader: FieldReader): void {
  if (serverName !== '') reader.warn([...path, 'tls_server_name'], 'the check does not use TLS');
  if (skipVerify) reader.warn([...path, 'tls_skip_verify'], 'the check does not use TLS');
}

function readServerName(fields: Fields, path: FieldPath, reader: FieldReader): string | undefined {
  const rule = { lengthMax: definitionLimits.addressLength, pattern: plainName, expected: 'a host name' };
  return optional(fields, 'tls_server_name', (it) => reader.text(it, [...path, 'tls_server_name'], rule));
}

function readSkipVerify(fields: Fields, path: FieldPath, reader: FieldReader): boolean {
  return optional(fields, 'tls_skip_verify', (it) => reader.boolean(it, [...path, 'tls_skip_verify'])) ?? false;
}

/** A line for the shell, or a program with its arguments. */
function readCommand(value: unknown, path: FieldPath, reader: FieldReader): readonly string[] | undefined {
  const rule = { lengthMax: definitionLimits.textLength, pattern: argument, expected: 'text' };
  if (typeof value === 'string' && value.trim() !== '') {
    const line = reader.text(value, path, rule);
    return line === undefined ? undefined : ['/bin/sh', '-c', line];
  }
  const words = Array.isArray(value) ? reader.list(value, path, definitionLimits.scriptArguments) : undefined;
  if (Array.isArray(value) && words === undefined) return undefined;
  if (words === undefined || words.length === 0 || words[0] === '') {
    return reader.fail(path, 'expected a line for the shell, or a program and its arguments');
  }
  const command = words.map((word, index) => reader.text(word, [...path, index], rule));
  return command.includes(undefined) ? undefined : (command as readonly string[]);
}

/** `web-1`, or `{ node: host-b, service: web-1 }`. */
function readAlias(value: unknown, path: FieldPath, reader: FieldReader): CheckTarget | undefined {
  const rule = { lengthMax: nameCharsMax, pattern: /^\P{Cc}+$/u, expected: 'the id of a service' };
  if (!isMapping(value)) {
    const service = reader.text(value, path, rule);
    return service === undefined ? undefined : { kind: 'alias', node: undefined, service };
  }
  const fields = reader.mapping(value, path, ['node', 'service']) ?? {};
  const text = (field: string): string | undefined =>
    optional(fields, field, (it) => reader.text(it, [...path, field], { ...rule, expected: 'a name' }));
  const [node, service] = [text('node'), text('service')];
  if (node === undefined && service === undefined) return reader.fail(path, 'expected a node, a service, or both');
  return { kind: 'alias', node, service };
}

function readHttpTarget(
  fields: Fields,
  path: FieldPath,
  reader: FieldReader,
  { hasAnyMethod = false, servicePort }: TargetContext,
): CheckTarget | undefined {
  const url = readUrl(fields.http, [...path, 'http'], reader, servicePort);
  const tlsServerName = readServerName(fields, path, reader);
  const rest = {
    method: optional(fields, 'method', (it) => readMethod(it, [...path, 'method'], reader, hasAnyMethod)) ?? 'GET',
    headers: readHeaders(fields.headers, [...path, 'headers'], reader),
    body:
      optional(fields, 'body', (it) =>
        reader.text(it, [...path, 'body'], { lengthMax: definitionLimits.bodyLength, expected: 'text' }),
      ) ?? '',
    tlsSkipVerify: readSkipVerify(fields, path, reader),
    ...(tlsServerName === undefined ? {} : { tlsServerName }),
    followRedirects:
      optional(fields, 'follow_redirects', (it) => reader.boolean(it, [...path, 'follow_redirects'])) ?? true,
  };
  if (url !== undefined && !url.startsWith('https:') && !rest.followRedirects) {
    warnOfTls({ serverName: tlsServerName ?? '', skipVerify: rest.tlsSkipVerify }, path, reader);
  }
  return url === undefined ? undefined : { kind: 'http', url, ...rest };
}

function readUrl(value: unknown, path: FieldPath, reader: FieldReader, servicePort: number): string | undefined {
  const expected = 'a URL such as http://10.0.0.5:8080/healthz, or a path such as /healthz';
  const text = reader.text(value, path, { lengthMax: definitionLimits.urlLength, expected });
  if (text === undefined) return undefined;
  if (text.startsWith('/')) {
    if (servicePort !== 0) return text;
    return reader.fail(path, `${shown(text)} uses the port of the service, which has none: add a port, or use a URL`);
  }
  const url = likeGo(text);
  if (/^https?:\/\//i.test(url) && URL.canParse(url)) return new URL(url).href;
  // In a broken URL, nothing says where a password or a query ends.
  const visible = text.replace(/^.*@/s, '***@').replace(/\?.*/s, '?***');
  return reader.fail(path, `expected ${expected}, got ${shown(visible)}`);
}

/**
 * Two forms that Go accepts and JavaScript does not, so Consul's clients register them: fabio's
 * `http://[10.0.0.5]:9998/`, and `http://:8080/`, which is this host.
 */
function likeGo(url: string): string {
  return url.replace(/^(https?:\/\/)\[([\d.]+)\]/i, '$1$2').replace(/^(https?:\/\/)(?=:\d)/i, '$1localhost');
}

function readMethod(value: unknown, path: FieldPath, reader: FieldReader, isAny: boolean): string | undefined {
  const text = reader.text(value, path, { lengthMax: 32, expected: 'an HTTP method such as GET' });
  if (text === undefined) return undefined;
  const method = text.toUpperCase();
  if ((isAny ? headerName.test(text) : METHODS.includes(method)) && method !== 'CONNECT') return method;
  return reader.fail(path, `expected an HTTP method such as GET, got ${shown(value)}`);
}

/** `Name: value` or `Name: [value, value]`. */
function readHeaders(
  value: unknown,
  path: FieldPath,
  reader: FieldReader,
): Readonly<Record<string, readonly string[]>> {
  const headers: [string, readonly string[]][] = [];
  if (value === undefined) return {};
  if (!isMapping(value)) {
    reader.fail(path, 'expected a mapping of header names to values');
    return {};
  }
  const names = Object.keys(value);
  if (names.length > definitionLimits.headers) {
    reader.fail(path, `at most ${definitionLimits.headers} entries are allowed, got ${names.length}`);
    return {};
  }
  const rule = { lengthMax: definitionLimits.headerLength, pattern: headerValue, expected: 'a header value' };
  for (const name of names) {
    if (!headerName.test(name)) reader.fail([...path, name], 'is not a valid header name');
    const given = value[name] ?? [];
    const list = Array.isArray(given) ? reader.list(given, [...path, name], definitionLimits.headers) : [given];
    headers.push([name, (list ?? []).flatMap((each) => reader.text(each, [...path, name], rule) ?? [])]);
  }
  return Object.fromEntries(headers);
}
