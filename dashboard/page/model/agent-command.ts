// Commands for the HTTP API of an agent, to be typed on its host. The page knows only its own
// agent: others are probably reached in the same way.

import { shellWord } from '../../../common/shell-word.ts';

export interface AgentAccess {
  readonly isSecure: boolean;
  readonly hasToken: boolean;
  /** The CA of the certificates. */
  readonly cacert?: string | undefined;
}

/** `PORT`, `TOKEN` and `CA_FILE` are for the user to replace. */
export function agentCommand(path: string, { isSecure, hasToken, cacert = 'CA_FILE' }: AgentAccess): string {
  const parts = [
    'curl -X PUT',
    ...(isSecure ? [`--cacert ${shellWord(cacert)}`] : []),
    ...(hasToken ? ["-H 'X-Consul-Token: TOKEN'"] : []),
    shellWord(`${isSecure ? 'https' : 'http'}://127.0.0.1:PORT/${path}`),
  ];
  return parts.join(' ');
}

/** What the capital words in such commands stand for. */
export function agentCommandNote({ hasToken }: AgentAccess): string {
  const port = 'PORT: where the agent of that host listens, 8500 by default.';
  return hasToken ? `${port} TOKEN: one with which you may change services there.` : port;
}
