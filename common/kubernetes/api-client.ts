// Requests to the API server of Kubernetes, each on a connection of its own. Nothing is retried here.

import { readUserText } from '../files/user-file.ts';
import { HttpError } from '../http/http-error.ts';
import { type HttpResponse, sendPatiently } from '../http/send-request.ts';
import type { Clock } from '../runtime/clock.ts';
import { jsonIn } from '../runtime/json-in.ts';
import { type ClientTls, pemTls } from '../tls/client-tls.ts';
import { productVersion } from '../version.ts';
import { PluginCredentials } from './exec-plugin.ts';
import type { ApiAccess, Material } from './kubeconfig.ts';

const answerTimeoutMs = 30_000;
/** For a page of a list, or for one event. */
const textBytesMax = 64 * 1024 * 1024;
const messageCharsMax = 300;

/** A `Status` of the API server that reports a failure. */
export class KubernetesError extends HttpError {
  override readonly name = 'KubernetesError';

  constructor(status: number, message: string, retryAfterMs = 0) {
    super(`${message.trim().slice(0, messageCharsMax)} (${status})`, { status, retryAfterMs });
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
    return this.#ask({ path, signal });
  }

  create(path: string, body: object): Promise<unknown> {
    return this.#ask({ path, body });
  }

  /** Server-side apply: creates the object, or sets these of its fields. */
  apply(path: string, body: object): Promise<unknown> {
    return this.#ask({ path: `${path}?fieldManager=rollcall&force=true`, body, isApply: true });
  }

  async watch(path: string, { onEvent, onOpen, ...limits }: WatchRequest): Promise<void> {
    const response = await this.#send({ path, ...limits });
    onOpen();
    for await (const line of response.lines(textBytesMax)) if (line !== '') onEvent(parsed(line));
  }

  async #ask(exchange: Exchange): Promise<unknown> {
    return parsed(await (await this.#send(exchange)).text(textBytesMax));
  }

  async #send({ body, isApply, path, signal, timeoutMs = answerTimeoutMs }: Exchange): Promise<HttpResponse> {
    const access = this.#access();
    // As with kubectl, credentials are never sent without TLS.
    const { tls, token } = access.server.protocol === 'https:' ? await this.#security(access) : {};
    const response = await sendPatiently({
      url: new URL(`${access.server.href.replace(/\/$/, '')}${path}`),
      method: body === undefined ? 'GET' : isApply ? 'PATCH' : 'POST',
      headers: {
        accept: 'application/json',
        'user-agent': `rollcall/${productVersion}`,
        ...(token && { authorization: `Bearer ${token}` }),
        ...(body && { 'content-type': isApply ? 'application/apply-patch+yaml' : 'application/json' }),
      },
      body: JSON.stringify(body),
      clock: this.#clock,
      tls,
      signal,
      timeoutMs,
    });
    const { retryAfterMs, status } = response;
    if (status === 401) this.#plugin.forget();
    if (status >= 300) throw new KubernetesError(status, messageIn(await response.text(textBytesMax)), retryAfterMs);
    return response;
  }

  async #security(access: ApiAccess): Promise<{ readonly tls?: ClientTls; readonly token?: string | undefined }> {
    const { authority, certificate, key, plugin, serverName, skipsVerification } = access;
    const issued = plugin && (await this.#plugin.get(plugin));
    const pems = {
      ca: contentOf(authority),
      cert: issued?.cert ?? contentOf(certificate),
      key: issued?.key ?? contentOf(key),
    };
    const flags = {
      cacert: '"certificate-authority" in the kubeconfig',
      cert: 'client-certificate',
      key: 'client-key',
    };
    return {
      tls: pemTls(pems, { flags, verify: skipsVerification !== true, ...(serverName && { serverName }) }),
      token: issued?.token ?? contentOf(access.token)?.trim(),
    };
  }
}

function contentOf(material: Material | undefined): string | undefined {
  return material !== undefined && 'path' in material ? readUserText(material.path) : material?.text;
}

function parsed(text: string): unknown {
  const value = jsonIn(text);
  if (value === undefined) throw new Error('the answer is not JSON, so it is not that of an API server');
  return value;
}

/** A proxy in front of the API server answers with other texts than a `Status`. */
function messageIn(text: string): string {
  return String(Object(jsonIn(text)).message ?? (text.replace(/\s+/g, ' ') || 'the request failed'));
}
