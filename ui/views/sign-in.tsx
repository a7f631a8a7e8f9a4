// Asks for what the server needs: a token on an agent, a user on a core node with authentication.

import { useState } from 'preact/hooks';
import { connectAgain } from '../browser/follow.ts';
import { signIn, storeToken } from '../browser/server.ts';
import { connection, hasUsers } from '../browser/state.ts';
import { line } from '../model/shown-text.ts';

const hasNoTokens = /has no tokens/;
/** The server only says that it got no token. */
const isFirstQuestion = /user name is empty|request has no token/;

export function SignIn() {
  const [problem, setProblem] = useState('');
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const fields = new FormData(event.currentTarget as HTMLFormElement);
    const field = (name: string): string => String(fields.get(name) ?? '');
    try {
      if (hasUsers.value) await signIn(field('name'), field('password'));
      else storeToken(field('token'));
      connectAgain();
    } catch (error) {
      setProblem(error instanceof Error ? error.message : String(error));
    }
  };
  const refusal = connection.value.problem;
  // An agent without tokens cannot let anybody in; it says what to do.
  if (hasNoTokens.test(refusal)) return <p class="note wrong">{line(refusal)}</p>;
  return (
    <form class="sign-in" onSubmit={(event) => void submit(event)}>
      {hasUsers.value ? (
        <>
          <label>
            User
            <input name="name" autocomplete="username" required />
          </label>
          <label>
            Password
            <input name="password" type="password" autocomplete="current-password" required />
          </label>
        </>
      ) : (
        <label>
          Token of this agent
          <input name="token" type="password" autocomplete="off" required />
          <small>
            <code>rollcall token create</code> on its host makes one
          </small>
        </label>
      )}
      <button type="submit">Open</button>
      <p class="note wrong" role="alert">
        {line(problem || (isFirstQuestion.test(refusal) ? '' : refusal))}
      </p>
    </form>
  );
}
