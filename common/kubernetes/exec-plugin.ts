// Adapter: runs the credential plugin of a kubeconfig (client.authentication.k8s.io), and keeps its
// answer until that expires or is refused.

import { execFile } from 'node:child_process';
import * as v from 'valibot';
import * as field from '../records/fields.ts';
import type { Clock } from '../runtime/clock.ts';
import { jsonAs } from '../runtime/json-in.ts';
import type { ExecPlugin } from './kubeconfig.ts';

const timeoutMs = 30_000;
const outputBytesMax = 1024 * 1024;
/** A credential must last until the request has arrived, also if the clocks differ a little. */
const expiryMarginMs = 30_000;
const complaintCharsMax = 200;

export interface Credential {
  readonly token?: string | undefined;
  /** PEM. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
}

interface Issued extends Credential {
  /** On the wall clock. */
  readonly untilMs: number;
}

export class PluginCredentials {
  readonly #clock: Clock;
  #last: { readonly plugin: string; readonly issued: Issued } | undefined;
  #running: Promise<Issued> | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Callers at the same time share one run. */
  async get(plugin: ExecPlugin): Promise<Credential> {
    const text = JSON.stringify(plugin);
    if (this.#last?.plugin === text && this.#clock.wallMs() < this.#last.issued.untilMs) return this.#last.issued;
    this.#running ??= run(plugin).finally(() => {
      this.#running = undefined;
    });
    const issued = await this.#running;
    this.#last = { plugin: text, issued };
    return issued;
  }

  forget(): void {
    this.#last = undefined;
  }
}

function run({ apiVersion, args, cluster, command, env }: ExecPlugin): Promise<Issued> {
  const info = JSON.stringify({ apiVersion, kind: 'ExecCredential', spec: { interactive: false, cluster } });
  const options = {
    env: { ...process.env, ...env, KUBERNETES_EXEC_INFO: info },
    timeout: timeoutMs,
    killSignal: 'SIGKILL',
    maxBuffer: outputBytesMax,
  } as const;
  return new Promise((resolve, reject) => {
    const child = execFile(command, args, options, (error, output, complaints) => {
      const issued = error === null ? issuedIn(output) : undefined;
      if (issued !== undefined) return resolve(issued);
      // The message of the error has the arguments, which may be secret.
      const failure = error?.killed ? 'did not end in time' : `failed (${error?.code ?? error?.signal})`;
      const complaint = complaints.trim().split('\n').at(-1)!.slice(0, complaintCharsMax);
      const what = error === null ? 'printed no credential' : failure;
      reject(new Error(`the credential plugin ${command} ${what}${complaint === '' ? '' : `: ${complaint}`}`));
    });
    child.stdin?.end();
  });
}

const optionalText = field.omittable(v.string());
const execCredential = v.object({
  status: v.object({
    token: optionalText,
    clientCertificateData: optionalText,
    clientKeyData: optionalText,
    expirationTimestamp: v.nullish(v.string()),
  }),
});

function issuedIn(output: string): Issued | undefined {
  const status = jsonAs(execCredential, output)?.status;
  const { token, clientCertificateData: cert, clientKeyData: key, expirationTimestamp } = status ?? {};
  const untilMs = expirationTimestamp ? Date.parse(expirationTimestamp) - expiryMarginMs : Number.POSITIVE_INFINITY;
  return token || (cert && key) ? { token, cert, key, untilMs } : undefined;
}
