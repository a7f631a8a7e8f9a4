// `login` and `logout`: a certificate for the command line that lasts as long as a session of the dashboard.
// ../profile.ts makes other commands use it.

import { createPrivateKey, generateKeyPairSync, type KeyObject } from 'node:crypto';
import * as v from 'valibot';
import { namedRole } from '../../access/etcd-roles/people-roles.ts';
import { askCluster, type Question } from '../../access/trust/join-client.ts';
import { joinPaths, loginAnswerSchema } from '../../access/trust/join-routes.ts';
import { parseToken } from '../../access/trust/join-token.ts';
import { endpointsOf, endpointUrl } from '../../access/trust/machine-files.ts';
import { silentLogger } from '../../common/log.ts';
import { printableLine } from '../../common/printable-text.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { badArgs, failure } from '../exit-error.ts';
import { timeText } from '../format/wall-time.ts';
import { type LoginFiles, loginFiles, profileText, readProfile } from '../profile.ts';
import type { Session } from '../session.ts';
import { removeFile, reserveSecretFiles } from '../settings/secret-files.ts';
import { defineVerb, noOptions } from '../verb.ts';

export const login = defineVerb({
  name: 'login',
  isOffline: true,
  usage: 'CODE',
  summary: 'gives your commands the rights of your session of the dashboard, for as long as that lasts',
  details:
    'The dashboard of a core node shows this command under "Command line". The code works once, within five minutes.\n' +
    'Later commands need no flags. Give --endpoints if this machine reaches the core nodes at other addresses.',
  options: noOptions,
  async run({ args, given, session }) {
    if (args.length !== 1) throw badArgs('login needs the code that the dashboard shows under "Command line"');
    const code = parseToken(args[0]!, { isLogin: true });
    if ('problem' in code) throw badArgs(`the code ${code.problem}`);
    const files = filesOf(session);
    const { cacert, cert, key: keyFile, profile } = files;
    // The code is not used up for a login that cannot be saved.
    const reserved = await reserveSecretFiles([cacert, cert, keyFile, profile]).catch((error: unknown) =>
      Promise.reject(failure(`${messageOf(error)}; XDG_CONFIG_HOME can name another directory`)),
    );
    const own = given.has('endpoints')
      ? session.global.endpoints.map((it) => it.replace(/^https:\/\/|\/$/g, ''))
      : undefined;
    const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey;
    const question = { endpoints: own ?? code.endpoints, trust: code, key, path: joinPaths.login };
    const answer = await ask(session, { ...question, body: { secret: code.secret }, answer: loginAnswerSchema }).catch(
      (error: unknown) => reserved.discard().then(() => Promise.reject(failure(`cannot log in: ${messageOf(error)}`))),
    );
    const endpoints = (own ?? answer.endpoints).map(endpointUrl);
    const endLast = loginEnd(session, files);
    const texts = {
      [cacert]: answer.trusted,
      [cert]: answer.certificate,
      [keyFile]: String(key.export({ type: 'pkcs8', format: 'pem' })),
      [profile]: profileText(Object.entries({ endpoints: endpoints.join(), cacert, cert, key: keyFile })),
    };
    await reserved.replace(texts).finally(reserved.discard);
    await endLast().catch((error: unknown) =>
      session.out.complain(`Warning: your last login lasts until its session ends: ${messageOf(error)}`),
    );
    const { expiresMs: expires, name } = answer;
    const roles = answer.roles.map((role) => namedRole(role) ?? role);
    const text = `logged in as ${name} (${roles.join(', ') || 'no role'}) until ${timeText(expires)}`;
    session.out.write(`${printableLine(text)}\n`, { name, roles, expires, endpoints, cacert, cert, key: keyFile });
    if (session.env.ROLLCALL_ENDPOINTS)
      session.out.complain('Warning: commands ignore the login while ROLLCALL_ENDPOINTS is set');
    return 0;
  },
});

export const logout = defineVerb({
  name: 'logout',
  isOffline: true,
  usage: '',
  summary: 'ends the login of "rollcall login", and deletes its files',
  options: noOptions,
  async run({ args, session }) {
    if (args.length > 0) throw badArgs('logout takes no arguments');
    const files = filesOf(session);
    const problem = await loginEnd(session, files)().then(() => undefined, messageOf);
    const [loggedOut] = await Promise.all([files.profile, files.key, files.cert, files.cacert].map(removeFile));
    if (problem !== undefined)
      throw failure(
        `the files are deleted, but the cluster has the login until you sign out of the dashboard: ${problem}`,
      );
    session.out.write(loggedOut ? 'logged out\n' : 'you are not logged in\n', { loggedOut });
    return 0;
  },
});

function filesOf({ env }: Session): LoginFiles {
  const files = loginFiles(env);
  if (files === undefined) throw failure('neither XDG_CONFIG_HOME nor HOME is an absolute path');
  return files;
}

/** Reads the saved login now. The result ends it, and resolves also if there is none. */
function loginEnd(session: Session, files: LoginFiles): () => Promise<unknown> {
  try {
    const urls = readProfile(files.profile, session.readFile)?.get('endpoints') as readonly string[] | undefined;
    if (urls === undefined) return async () => {};
    const key: KeyObject = createPrivateKey(session.readFile(files.key));
    const trust = session.readFile(files.cacert);
    const question = { endpoints: endpointsOf(urls), trust, key, path: joinPaths.logout };
    return () => ask(session, { ...question, body: {}, answer: v.object({}) });
  } catch (error) {
    return () => Promise.reject(error);
  }
}

function ask<Answer>({ clock, exchange, random }: Session, question: Question<Answer>): Promise<Answer> {
  return askCluster(question, { clock, exchange, random, log: silentLogger });
}
