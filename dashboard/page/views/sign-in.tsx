// Asks for what the server needs: a token on an agent, a user on a core node with authentication.

import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type { LoginCode, SignOnOffer } from '../../messages.ts';
import { drafts, isWork } from '../browser/drafts.ts';
import { connectAgain } from '../browser/follow.ts';
import { forgetPerson } from '../browser/person.ts';
import { ask, askJson, hasToken, problemText, signIn, signOut, storeToken } from '../browser/server.ts';
import { leaveForProvider } from '../browser/sign-on.ts';
import { connection, hasUsers, hello, signInProblem, wantsSignIn } from '../browser/state.ts';
import { line, short } from '../model/shown-text.ts';
import { counted } from '../model/usage-text.ts';
import { Command } from './command.tsx';
import { Confirm } from './confirm.tsx';

const hasNoTokens = /has no tokens/;
/** The server only says that it got no token. */
const isFirstQuestion = /user name is empty|request has no token|anonymous token/;

export function SignIn() {
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const field = (name: string): string => String(fields.get(name) ?? '');
    try {
      if (hasUsers.value) await signIn({ name: field('name'), password: field('password') });
      else storeToken(field('token'));
      signInProblem.value = '';
      wantsSignIn.value = false;
      connectAgain();
    } catch (error) {
      signInProblem.value = problemText(error);
    }
  };
  // A wrong token must not shut out somebody who needs none.
  const cancel = (): void => {
    storeToken('');
    wantsSignIn.value = false;
    connectAgain();
  };
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => {
    if (wantsSignIn.value) form.current?.querySelector('input')?.focus();
  }, []);
  const refusal = connection.value.problem;
  // An agent without tokens cannot let anybody in; it says what to do.
  if (hasNoTokens.test(refusal)) return <p class="note wrong">{line(refusal)}</p>;
  return (
    <form ref={form} class="sign-in" onSubmit={(event) => void submit(event)}>
      {hasUsers.value ? (
        <>
          <SignOnButton />
          <label>
            User
            <input name="name" autocomplete="username" required />
          </label>
          <label>
            Password
            <input name="password" type="password" autocomplete="current-password" required />
          </label>
          <small>
            Without a password, use the address that <code>rollcall dashboard link</code> or{' '}
            <code>rollcall access grant --link</code> prints on a core node.
          </small>
        </>
      ) : (
        <label>
          Token of this agent
          <input name="token" type="password" autocomplete="off" required />
          <small>
            An ACL token, or one that <code>rollcall token create</code> has made on its host
          </small>
        </label>
      )}
      <p>
        <button type="submit">Open</button>{' '}
        {wantsSignIn.value || hasToken() ? (
          <button type="button" onClick={cancel}>
            Cancel
          </button>
        ) : null}
      </p>
      <p class="note wrong" role="alert">
        {line(signInProblem.value || (isFirstQuestion.test(refusal) ? '' : refusal))}
      </p>
    </form>
  );
}

const showProblem = (error: Error): void => {
  signInProblem.value = problemText(error);
};

function SignOnButton(): JSX.Element | null {
  const [{ provider }, setOffer] = useState<SignOnOffer>({});
  // Without an answer, the other ways remain.
  useEffect(() => void askJson<SignOnOffer>('data/sign-on').then(setOffer, () => {}), []);
  return provider === undefined ? null : (
    <button type="button" onClick={() => void leaveForProvider().catch(showProblem)}>
      Sign in with {short(provider, 40)}
    </button>
  );
}

/** Each click gets a new code. */
function CommandLine(): JSX.Element {
  const [command, setCommand] = useState('');
  const getCode = async (): Promise<void> => {
    if (command !== '') return setCommand('');
    setCommand(((await (await ask('session/code', { method: 'POST' })).json()) as LoginCode).command);
  };
  return (
    <>
      <button type="button" aria-expanded={command !== ''} onClick={() => void getCode().catch(showProblem)}>
        Command line
      </button>
      {command === '' ? null : (
        <div class="login-code">
          <Command text={command} />
          <small>
            It works once, within five minutes. Your commands then have your rights until you sign out here.
          </small>
        </div>
      )}
    </>
  );
}

/** Who is signed in, and the way in or out. */
export function Account(): JSX.Element | null {
  const [isAsked, setAsked] = useState(false);
  const known = hello.value;
  if (known === undefined || connection.value.state === 'refused') return null;
  const leave = (): void => {
    const ending = signOut();
    forgetPerson();
    connectAgain();
    ending.catch((error: unknown) => {
      signInProblem.value = `This browser is signed out, but the cluster still has the session: ${problemText(error)}`;
    });
  };
  const unsaved = [...drafts.value.values()].filter(isWork).length;
  if (known.person === undefined && !hasToken()) {
    return known.hasAcls || known.isPartial ? (
      <button class="account" type="button" onClick={() => (wantsSignIn.value = !wantsSignIn.value)}>
        Sign in
      </button>
    ) : null;
  }
  return (
    <div class="account">
      <bdi>{short(known.person ?? '', 24)}</bdi>
      {known.mayWrite ? '' : ' (reader)'}{' '}
      {known.role === 'server' && known.person !== undefined ? <CommandLine /> : null}
      {isAsked && unsaved > 0 ? (
        <Confirm look="final" onClick={leave}>
          Discard {counted(unsaved, 'draft')} and sign out
        </Confirm>
      ) : null}
      <button type="button" onClick={unsaved === 0 ? leave : () => setAsked(!isAsked)}>
        {isAsked && unsaved > 0 ? 'Stay' : 'Sign out'}
      </button>
    </div>
  );
}
