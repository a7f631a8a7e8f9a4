// A change that the person has confirmed, on its way to the server.

import { useEffect, useState } from 'preact/hooks';
import { ask, Declined, problemText, Refused } from './server.ts';
import { isConnected } from './state.ts';

/** A request that still waits for a connection must not be carried out long after the person has given up. */
const timeoutMs = 30_000;

export interface Change {
  readonly isBusy: boolean;
  /** Why the last attempt has failed; empty if it has not. */
  readonly problem: string;
  /** Resolves with whether the server has made the change. */
  send(path: string, method: string): Promise<boolean>;
}

/** A problem is forgotten when `question` is another value, or the connection has come back. */
export function useChange(question: unknown): Change {
  const [state, setState] = useState({ isBusy: false, problem: '' });
  const forget = (): void => setState(({ isBusy }) => ({ isBusy, problem: '' }));
  const isOn = isConnected.value;
  useEffect(forget, [question]);
  useEffect(() => void (isOn && forget()), [isOn]);
  const send = async (path: string, method: string): Promise<boolean> => {
    setState({ isBusy: true, problem: '' });
    const problem = await ask(path, { method, signal: AbortSignal.timeout(timeoutMs) }).then(
      () => '',
      (error: unknown) =>
        error instanceof Declined || error instanceof Refused
          ? error.message
          : `${problemText(error)}. The change may not have been made.`,
    );
    setState({ isBusy: false, problem });
    return problem === '';
  };
  return { ...state, send };
}
