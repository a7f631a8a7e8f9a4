// Reads one context of one or more kubeconfig files: where the API server is, and how to authenticate. Pure.
// A setting that would change either and is not supported is an error. No message quotes a secret.

import { resolve } from 'node:path';
import { plainValue } from '../files/document-tree.ts';
import { FileProblem } from '../files/file-problem.ts';
import { readYaml } from '../files/yaml-documents.ts';

/** Text that is in the kubeconfig itself, or in a file that it names. */
export type Material = { readonly text: string } | { readonly path: string };

export interface ExecPlugin {
  readonly apiVersion: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** What the plugin is told about the cluster, if it asks for that. */
  readonly cluster?: object | undefined;
}

export interface ApiAccess {
  readonly server: URL;
  readonly authority?: Material | undefined;
  readonly serverName?: string | undefined;
  readonly skipsVerification?: boolean;
  readonly token?: Material | undefined;
  readonly certificate?: Material | undefined;
  readonly key?: Material | undefined;
  readonly plugin?: ExecPlugin | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

const unsupported = {
  cluster: ['proxy-url'],
  user: ['auth-provider', 'username', 'password', 'as', 'as-uid', 'as-groups', 'as-user-extra'],
} as const;

export interface Kubeconfig {
  readonly fields: Fields;
  /** Relative paths begin here: at the directory of the file. */
  readonly directory: string;
}

/** Throws a FileProblem. */
export function parseKubeconfig(text: string, directory: string): Kubeconfig {
  const [document] = readYaml(text);
  return { fields: fieldsOf(document && plainValue(document.tree)), directory };
}

/**
 * As with kubectl, the first file that has the current context, or an entry of some name, decides it.
 * `chosen` is empty for the current context. Throws a FileProblem.
 */
export function accessIn(configs: readonly Kubeconfig[], chosen: string): ApiAccess & { readonly context: string } {
  const name = chosen || configs.map(({ fields }) => textOf(fields['current-context'])).find(Boolean);
  if (name === undefined) throw new FileProblem('has no current-context; choose one with --context');
  const context = entryOf(configs, 'context', name).fields;
  const clusterEntry = entryOf(configs, 'cluster', textOf(context.cluster) ?? '');
  const userName = textOf(context.user);
  const userEntry = userName === undefined ? { fields: {}, directory: '' } : entryOf(configs, 'user', userName);
  const [cluster, user]: readonly [Fields, Fields] = [clusterEntry.fields, userEntry.fields];
  const other = [...unsupported.cluster.filter((it) => cluster[it]), ...unsupported.user.filter((it) => user[it])];
  if (other.length > 0) {
    throw new FileProblem(`"${other[0]}" is not supported; connect directly, with a token, a certificate or "exec"`);
  }
  const file = ({ directory, fields }: Kubeconfig, field: string): Material | undefined => {
    const path = textOf(fields[field]);
    return path === undefined ? undefined : { path: resolve(directory, path) };
  };
  const pem = (entry: Kubeconfig, field: string): Material | undefined => {
    const data = textOf(entry.fields[`${field}-data`]);
    return data === undefined ? file(entry, field) : { text: Buffer.from(data, 'base64').toString() };
  };
  const token = textOf(user.token);
  return {
    context: name,
    server: serverOf(textOf(cluster.server) ?? ''),
    authority: pem(clusterEntry, 'certificate-authority'),
    serverName: textOf(cluster['tls-server-name']),
    skipsVerification: cluster['insecure-skip-tls-verify'] === true,
    token: file(userEntry, 'tokenFile') ?? (token === undefined ? undefined : { text: token }),
    certificate: pem(userEntry, 'client-certificate'),
    key: pem(userEntry, 'client-key'),
    plugin: user.exec ? pluginOf(fieldsOf(user.exec), cluster, userEntry.directory) : undefined,
  };
}

function entryOf(configs: readonly Kubeconfig[], kind: 'context' | 'cluster' | 'user', name: string): Kubeconfig {
  const entries = configs.flatMap(({ directory, fields }) =>
    listOf(fields[`${kind}s`])
      .map(fieldsOf)
      .map((entry) => ({ name: textOf(entry.name), fields: fieldsOf(entry[kind]), directory })),
  );
  const entry = entries.find((each) => each.name === name);
  if (entry !== undefined) return entry;
  const names = entries.map((each) => each.name).join(', ');
  throw new FileProblem(`has no ${kind} "${name}"${names === '' ? '' : `, but ${names}`}`);
}

function serverOf(text: string): URL {
  const url = text.includes('://') ? text : `https://${text}`;
  if (!/^https?:/.test(url) || !URL.canParse(url)) throw new FileProblem('the "server" of its cluster is not a URL');
  return new URL(url);
}

function pluginOf(exec: Fields, cluster: Fields, directory: string): ExecPlugin {
  const command = textOf(exec.command);
  if (command === undefined) throw new FileProblem('"exec" has no "command"');
  if (exec.interactiveMode === 'Always') throw new FileProblem(`the plugin ${command} needs a terminal`);
  const { extensions, ...facts } = cluster;
  const own = listOf(extensions).find((it) => fieldsOf(it).name === 'client.authentication.k8s.io/exec');
  const variables = listOf(exec.env).map(fieldsOf);
  return {
    apiVersion: textOf(exec.apiVersion) ?? 'client.authentication.k8s.io/v1',
    command: command.includes('/') ? resolve(directory, command) : command,
    args: listOf(exec.args).map(String),
    env: Object.fromEntries(variables.map(({ name, value }) => [String(name), String(value ?? '')])),
    cluster: exec.provideClusterInfo === true ? { ...facts, config: fieldsOf(own).extension } : undefined,
  };
}

function fieldsOf(value: unknown): Fields {
  return Object(value ?? {}) as Fields;
}

function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Undefined if it is absent or empty. */
function textOf(value: unknown): string | undefined {
  return (typeof value === 'string' && value !== '') || typeof value === 'number' ? String(value) : undefined;
}
