// Converts the flags of `rollcall run` to a service definition. Pure. The rules are the same as for
// definition files, but the messages name flags.

import { UsageError } from '../../common/runtime/role.ts';
import { formatDuration } from '../../common/runtime/units.ts';
import { dnsLabel } from '../../registry/records/names/dns-label.ts';
import { type FieldPath, FieldReader, shown } from '../definitions/field-reader.ts';
import { asPortCheck, usesTcp } from '../definitions/port-check.ts';
import { readService } from '../definitions/read-service.ts';
import type { DefinitionDefaults, ServiceDefinition } from '../definitions/service-definition.ts';

export interface RunFlags {
  readonly service: string;
  /** 0 or undefined for a service that listens on none. */
  readonly port: number | undefined;
  readonly id: string;
  readonly tag: readonly string[];
  /** Each has the form `name=value`. */
  readonly meta: readonly string[];
  /** Empty if it names none. */
  readonly protocol?: string;
  readonly weight?: number;
  readonly priority?: number;
  readonly dropExpired?: boolean;
  readonly zone?: string;
  /**
   * `http:/path`, `http://…`, `https://…`, `tcp`, `tcp:HOST:PORT`, `grpc`, `none`; empty for `tcp`,
   * or without a TCP port for `none`.
   */
  readonly check: string;
  /** ms */
  readonly interval: number;
  /** ms */
  readonly timeout: number | undefined;
  readonly rise: number;
  readonly fall: number;
}

export interface RunDefaults extends DefinitionDefaults {
  /** Distinguishes processes without a known port on the same host. */
  readonly mark: string;
}

/** The id of an instance whose port is unknown at its start; empty if it has a port. */
export function unportedId({ port, service }: RunFlags, { mark, node }: RunDefaults): string {
  return port === undefined || port === 0 ? dnsLabel(`${node}-${service}-${mark}`) : '';
}

/** Throws a UsageError. */
export function runDefinition(flags: RunFlags, defaults: RunDefaults): ServiceDefinition {
  const id = flags.id || unportedId(flags, defaults);
  const port = flags.port || undefined;
  const check = checkTarget(flags.check || (usesTcp(flags.protocol) ? '' : 'none'), port);
  const timing = {
    interval: formatDuration(flags.interval),
    ...(flags.timeout === undefined ? {} : { timeout: formatDuration(flags.timeout) }),
    rise: flags.rise,
    fall: flags.fall,
  };
  const fields = {
    ...(flags.service === '' ? {} : { service: flags.service }),
    ...(port === undefined ? {} : { port }),
    ...(id === '' ? {} : { id }),
    protocol: flags.protocol || (flags.check === 'grpc' ? 'grpc' : undefined),
    tags: flags.tag,
    weight: flags.weight,
    priority: flags.priority,
    zone: flags.zone,
    drop_expired: flags.dropExpired,
    meta: Object.fromEntries(flags.meta.map(readPair)),
    checks: check === undefined ? [] : [{ ...check, ...timing }],
  };
  const reader = new FieldReader('').translated((path) => [flagOf(path)]);
  const definition = readService(fields, [], reader, defaults);
  const problem = reader.problems[0];
  if (problem !== undefined) throw new UsageError(`${problem.field}: ${problem.message}`);
  const isOfPort = flags.check === '' || flags.check === 'tcp';
  return isOfPort ? { ...definition!, checks: definition!.checks.map(asPortCheck) } : definition!;
}

function readPair(text: string): [string, string] {
  const equals = text.indexOf('=');
  if (equals < 1) throw new UsageError(`--meta: expected name=value, got "${text}"`);
  return [text.slice(0, equals), text.slice(equals + 1)];
}

type Target = { readonly http: string } | { readonly tcp: string } | { readonly grpc: string };

function checkTarget(given: string, port: number | undefined): Target | undefined {
  const text = given === '' && port !== undefined ? 'tcp' : given;
  if (text === '' || text === 'none') return undefined;
  if (/^https?:\/\//i.test(text)) return { http: text };
  if (text.startsWith('http:/')) return { http: text.slice('http:'.length) };
  if (text === 'tcp') {
    if (port === undefined) throw new UsageError('--check: tcp needs --port, or write tcp:HOST:PORT');
    return { tcp: `:${port}` };
  }
  if (text === 'grpc' && port !== undefined) return { grpc: `:${port}` };
  if (text.startsWith('tcp:')) return { tcp: text.slice('tcp:'.length) };
  throw new UsageError(
    `--check: expected http:/PATH, an http URL, tcp, tcp:HOST:PORT, grpc or none, got ${shown(text)}`,
  );
}

function flagOf(path: FieldPath): string {
  const [field, , inner] = path;
  if (field === 'checks')
    return typeof inner === 'string' && !['http', 'tcp', 'grpc'].includes(inner) ? `--${inner}` : '--check';
  return field === 'tags' ? '--tag' : `--${String(field)}`;
}
