// `/v2/keys/…`: the part of etcd's v2 keys API that `--discovery URL` of etcd up to 3.5 needs, on
// top of any `Service`: create, set, get, list, delete, long poll. All keys have one prefix in the
// v3 store, so any cluster can serve this API.

import type { IncomingMessage } from 'node:http';
import type { Context } from 'koa';
import type { Logger } from '../../../log.ts';
import type { Clock } from '../../../runtime/clock.ts';
import { FairShare } from '../../../runtime/limits/fair-share.ts';
import type { LimitList } from '../../../runtime/limits/limit-list.ts';
import { withOuterHolder } from '../../../runtime/limits/outer-holder.ts';
import { addressOf } from '../../../wire/api/caller-path.ts';
import type { ResponseHeader } from '../../../wire/api/generated/messages.ts';
import type { Service } from '../../../wire/api/generated/service.ts';
import { GatewayCall } from '../../gateway/gateway-call.ts';
import type { Routes } from '../../routes/routes.ts';
import { BodyRefused, readBoundedBody } from '../bounded-body.ts';
import type { V2Caller } from '../v2-caller.ts';
import { V2Credentials } from '../v2-credentials.ts';
import { V2Error, v2Error } from './v2-error.ts';
import type { V2Event } from './v2-node.ts';
import { cleanPath, V2Keys } from './v2-path.ts';
import { type V2Answer, V2Store } from './v2-store.ts';
import { startWait } from './v2-wait.ts';

export interface V2KeysOptions {
  readonly service: Service;
  readonly clock: Clock;
  readonly log: Logger;
  readonly limitList?: LimitList | undefined;
}

/** Prefix of the v3 keys. */
const prefix = '/rollcall/v2';
const root = '/v2/keys';
/** Size limit for a form. It has one value, and peer URLs are far shorter. */
const formBytesMax = 1024 * 1024;
const formMs = 30_000;
/** Limit for concurrent long polls; a client that is refused retries later. */
const waitsMax = 1_000;

export function addV2KeysRoutes(router: Routes, options: V2KeysOptions): void {
  const keys = new V2KeysApi(options);
  router.all(root, 'cluster', (context) => keys.serve(context));
  router.all(`${root}/{*path}`, 'cluster', (context) => keys.serve(context));
}

class V2KeysApi {
  readonly #options: V2KeysOptions;
  readonly #credentials: V2Credentials;
  readonly #waits = new FairShare({ name: 'v2 waits', max: waitsMax });

  constructor(options: V2KeysOptions) {
    this.#options = options;
    this.#credentials = new V2Credentials(options.service);
    options.limitList?.add(withOuterHolder(this.#waits));
  }

  async serve(context: Context): Promise<void> {
    try {
      if (!['GET', 'HEAD', 'PUT', 'DELETE'].includes(context.method)) {
        context.status = 405;
        context.set('Allow', 'GET, HEAD, PUT, DELETE');
        context.body = 'Method Not Allowed\n';
        return;
      }
      const path = cleanPath(context.path.slice(root.length));
      const form = context.method === 'PUT' ? await readForm(context.req, this.#options.clock) : '';
      const parameters = readParameters(context.querystring, form);
      const as = <T>(work: (caller: V2Caller) => Promise<T>): Promise<T> => this.#credentials.as(context.req, work);
      if (!parameters.wait) {
        const answer = await as((caller) => this.#perform(caller, context.method, path, parameters));
        this.#answer(context, answer, parameters);
      } else if (context.method === 'GET') await as((caller) => this.#wait(caller, context, path, parameters));
      else throw new V2Error('invalidField', '"wait" can only be used with GET requests');
    } catch (error) {
      this.#refuse(context, error);
    }
  }

  #perform(caller: V2Caller, method: string, path: string, parameters: V2Parameters): Promise<V2Answer> {
    const { value, dir, prevExist } = parameters;
    const store = new V2Store(this.#options.service, prefix, caller);
    if (method === 'DELETE') return store.delete(path, parameters);
    if (method !== 'PUT') return store.get(path, parameters);
    return dir ? store.makeDirectory(path, prevExist) : store.put(path, value, prevExist);
  }

  #answer(context: Context, { event, header, isCreated }: V2Answer, { noValueOnSuccess }: V2Parameters): void {
    context.status = isCreated ? 201 : 200;
    context.set(headersOf(header));
    const brief = noValueOnSuccess && ['set', 'create', 'update'].includes(event.action);
    context.body = bodyOf(brief ? { action: event.action } : event);
  }

  #refuse(context: Context, error: unknown): void {
    let refusal = v2Error(error);
    if (refusal === undefined) {
      this.#options.log.error('a v2 request failed unexpectedly', {
        where: context.path,
        error: error instanceof Error ? error.stack : String(error),
      });
      refusal = new V2Error('raftInternal', 'internal error');
    }
    context.status = refusal.status;
    context.set({ 'Content-Type': 'application/json', 'X-Etcd-Index': String(refusal.index) });
    context.body = refusal.body;
  }

  /** Resolves when the wait is over. Rejects with the error if nothing has been sent yet. */
  #wait(caller: V2Caller, context: Context, path: string, { recursive, waitIndex }: V2Parameters): Promise<void> {
    const release = this.#waits.take([addressOf(new GatewayCall(context.req).peer), path]);
    if (release === undefined) throw new V2Error('raftInternal', `more than ${waitsMax} requests are waiting`);
    const { res } = context;
    return new Promise((resolve, reject) => {
      const wait = startWait(
        this.#options.service,
        new V2Keys(prefix),
        { path, recursive, waitIndex, caller },
        {
          opened: (header) => {
            context.respond = false;
            res.writeHead(200, headersOf(header));
            res.flushHeaders();
          },
          event: (event) => {
            res.end(bodyOf(event));
          },
          ended: (error) => {
            if (res.headersSent) res.end();
            else reject(error ?? new V2Error('raftInternal', 'the watch ended'));
          },
        },
      );
      res.on('close', () => {
        release();
        wait.cancel();
        resolve();
      });
    });
  }
}

function headersOf(header: ResponseHeader): Record<string, string> {
  return {
    'Content-Type': 'application/json',
    'X-Etcd-Cluster-Id': header.clusterId.toString(16),
    'X-Etcd-Index': String(header.revision),
    'X-Raft-Term': String(header.raftTerm),
  };
}

function bodyOf(event: Partial<V2Event>): string {
  return `${JSON.stringify(event)}\n`;
}

async function readForm(request: IncomingMessage, clock: Clock): Promise<string> {
  try {
    const form = await readBoundedBody(request, clock, { what: 'form', bytesMax: formBytesMax, withinMs: formMs });
    return form.toString('utf8');
  } catch (error) {
    throw error instanceof BodyRefused ? new V2Error('invalidForm', error.message) : error;
  }
}

interface V2Parameters {
  readonly value: string;
  readonly recursive: boolean;
  readonly dir: boolean;
  readonly wait: boolean;
  readonly waitIndex: number;
  readonly prevExist: boolean | undefined;
  readonly noValueOnSuccess: boolean;
}

const notServed = ['ttl', 'refresh', 'prevValue', 'prevIndex'];

/**
 * Parameters of a v2 keys request, from the query and the form (etcd v3.4 etcdserver/api/v2http: parseKeyRequest).
 * Unsupported parameters are refused by name, never ignored: a key that silently outlived its ttl would be worse than
 * an error. The form has precedence over the query, as in Go. Throws V2Error.
 */
export function readParameters(query: string, form: string): V2Parameters {
  const [inQuery, inForm] = [new URLSearchParams(query), new URLSearchParams(form)];
  const text = (name: string): string | undefined => inForm.get(name) ?? inQuery.get(name) ?? undefined;
  for (const name of notServed) {
    const given = text(name);
    if (given !== undefined && given !== '' && given !== '0') {
      throw new V2Error('invalidField', `"${name}" is not supported here: use the v3 API`);
    }
  }
  if (booleanOf('stream', text('stream')) === true) {
    throw new V2Error('invalidField', '"stream" is not supported here: send another wait request with the next index');
  }
  const flag = (name: string): boolean => booleanOf(name, text(name)) ?? false;
  // Listings are always sorted and always linearizable, so these two parameters are only validated.
  flag('sorted');
  flag('quorum');
  return {
    value: text('value') ?? '',
    recursive: flag('recursive'),
    dir: flag('dir'),
    wait: flag('wait'),
    waitIndex: indexOf('waitIndex', text('waitIndex')),
    prevExist: booleanOf('prevExist', text('prevExist')),
    noValueOnSuccess: flag('noValueOnSuccess'),
  };
}

/** Accepts the same values as Go's strconv.ParseBool. */
function booleanOf(name: string, text: string | undefined): boolean | undefined {
  if (text === undefined) return undefined;
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true;
  if (/^(0|f|F|FALSE|false|False)$/.test(text)) return false;
  throw new V2Error('invalidField', `invalid value for "${name}"`);
}

function indexOf(name: string, text: string | undefined): number {
  if (text === undefined) return 0;
  const index = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(index)) throw new V2Error('indexNotANumber', `invalid value for "${name}"`);
  return index;
}
