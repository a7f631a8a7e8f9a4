// Adapter: requests to the API server of Kubernetes. Each has a connection of its own, a deadline and
// a limit on its size. Nothing is retried here.

import { type IncomingMessage, request as plainRequest } from 'node:http';
import { type RequestOptions, request as tlsRequest } from 'node:https';
import { readUserText } from '../files/user-file.ts';
import type { Clock } from '../runtime/clock.ts';
import { productVersion } from '../version.ts';
import { PluginCredentials } from './exec-plugin.ts';
import type { ApiAccess, Material } from './kubeconfig.ts';

const answerTimeoutMs = 30_000;
/** For a page of a list, or for one event. */
const textCharsMax = 64 * 1024 * 1024;
const messageCharsMax = 300;

/** A `Status` of the API server that reports a failure. */
export class KubernetesError extends Error {
  override readonly name = 'KubernetesError';
  /** The HTTP status. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(`${message.trim().slice(0, messageCharsMax)} (${code})`);
    this.code = code;
  }
}

export interface WatchRequest {
  readonly timeoutMs: number;
  readonly signal: AbortSignal;
  /** The API server has accepted the watch. */
  readonly onOpen: () => void;
  /** May throw, which ends the watch with that error. */
  readonly onEvent: (event: unknown) => void;
}

/** Paths include their query. All methods reject with a KubernetesError, or an error of the connection. */
export interface KubernetesApi {
  get(path: string, signal?: AbortSignal): Promise<unknown>;
  create(path: string, object: object): Promise<unknown>;
  /** Resolves when the API server ends the watch. */
  watch(path: string, request: WatchRequest): Promise<void>;
}

interface Exchange {
  readonly path: string;
  readonly body?: object;
  readonly isApply?: boolean;
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

export class ApiClient implements KubernetesApi {
  readonly #access: () => ApiAccess;
  readonly #clock: Clock;
  readonly #plugin: PluginCredentials;

  constructor(access: () => ApiAccess, clock: Clock) {
    this.#access = access;
    this.#clock = clock;
    this.#plugin = new PluginCredentials(clock);
  }

  get(path: string, signal?: AbortSignal): Promise<unknown> {
    return this.#exchange({ path, signal }, async (response) => parsed(await textOf(response)));
  }

  create(path: string, body: object): Promise<unknown> {
    return this.#exchange({ path, body }, async (response) => parsed(await textOf(response)));
  }

  /** Server-side apply: creates the object, or sets these of its fields. */
  apply(path: string, body: object): Promise<unknown> {
    const exchange = { path: `${path}?fieldManager=rollcall&force=true`, body, isApply: true };
    return this.#exchange(exchange, async (response) => parsed(await textOf(response)));
  }

  watch(path: string, { onEvent, onOpen, ...limits }: WatchRequest): Promise<void> {
    return this.#exchange({ path, ...limits }, async (response) => {
      onOpen();
      let rest = '';
      for await (const chunk of response as AsyncIterable<string>) {
        const lines = chunk.split('\n');
        lines[0] = bounded(rest + lines[0]);
        rest = lines.pop()!;
        for (const line of lines) if (line !== '') onEvent(parsed(line));
      }
    });
  }

  async #exchange<T>(exchange: Exchange, read: (response: IncomingMessage) => Promise<T>): Promise<T> {
    const { body, isApply, path, signal, timeoutMs = answerTimeoutMs } = exchange;
    const access = this.#access();
    const url = `${access.server.href.replace(/\/$/, '')}${path}`;
    // As with kubectl, credentials are never sent without TLS.
    const isSecure = access.server.protocol === 'https:';
    const { token, ...tls } = isSecure ? await this.#security(access) : { token: undefined };
    const headers = {
      accept: 'application/json',
      'user-agent': `rollcall/${productVersion}`,
      ...(token ? { authorization: `Bearer ${token}` } : {}),
      ...(body === undefined ? {} : { 'content-type': isApply ? 'application/apply-patch+yaml' : 'application/json' }),
    };
    const method = body === undefined ? 'GET' : isApply ? 'PATCH' : 'POST';
    const request = (isSecure ? tlsRequest : plainRequest)(url, { ...tls, method, headers, signal, agent: false });
    let silence: Error | undefined;
    const timer = this.#clock.after(timeoutMs, () => {
      silence = new Error(`${access.server.host} has not answered within ${Math.round(timeoutMs / 1000)}s`);
      request.destroy(silence);
    });
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request.on('response', resolve).on('error', reject).end(JSON.stringify(body));
      });
      const { statusCode = 0 } = response.setEncoding('utf8');
      if (statusCode === 401) this.#plugin.forget();
      if (statusCode >= 300) throw new KubernetesError(statusCode, messageIn(await textOf(response)));
      return await read(response);
    } catch (error) {
      throw silence ?? error;
    } finally {
      timer.cancel();
      request.destroy();
    }
  }

  async #security(access: ApiAccess): Promise<RequestOptions & { readonly token: string | undefined }> {
    const issued = access.plugin && (await this.#plugin.get(access.plugin));
    return {
      ca: contentOf(access.authority),
      rejectUnauthorized: access.skipsVerification !== true,
      ...(access.serverName === undefined ? {} : { servername: access.serverName }),
      cert: issued?.cert ?? contentOf(access.certificate),
      key: issued?.key ?? contentOf(access.key),
      token: issued?.token ?? contentOf(access.token)?.trim(),
    };
  }
}

function contentOf(material: Material | undefined): string | undefined {
  return material !== undefined && 'path' in material ? readUserText(material.path) : material?.text;
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = '';
  for await (const chunk of response as AsyncIterable<string>) text = bounded(text + chunk);
  return text;
}

function bounded(text: string): string {
  if (text.length > textCharsMax) throw new Error(`an answer has more than ${textCharsMax} characters`);
  return text;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new Error('the answer is not JSON, so it is not that of an API server');
  }
}

/** A proxy in front of the API server answers with other texts than a `Status`. */
function messageIn(text: string): string {
  try {
    return String((JSON.parse(text) as { readonly message?: unknown }).message ?? text);
  } catch {
    return text.replace(/\s+/g, ' ') || 'the request failed';
  }
}
