// `profile save`, `profile show` and `profile remove`. ../profile.ts reads the file for other commands.

import { resolve } from 'node:path';
import { failure } from '../exit-error.ts';
import {
  loginFiles,
  type ProfileFlag,
  parseProfile,
  profileFlags,
  profilePath,
  profileText,
  readProfile,
} from '../profile.ts';
import { usageError } from '../service-arguments.ts';
import { printService } from '../service-output.ts';
import type { Session } from '../session.ts';
import { removeFile, textOfFile, writeSecretFile } from '../settings/secret-files.ts';
import { defineVerb, type Invocation, noOptions } from '../verb.ts';

export const profileSave = defineVerb({
  name: 'profile save',
  isOffline: true,
  usage: '--endpoints URL,… [--cacert FILE] [--cert FILE --key FILE] [--user NAME [--password-file FILE]]',
  summary: 'saves the cluster and your credentials for later commands',
  details:
    'It replaces rollcall/profile.env in $XDG_CONFIG_HOME or ~/.config. Flags and variables override the profile.\n' +
    'A password from --password or ROLLCALL_PASSWORD is saved as plain text. Without one, commands ask for it.',
  options: noOptions,
  async run({ args, given, session }) {
    const path = pathOf({ args, session });
    if (!given.has('endpoints')) throw usageError('profile save needs --endpoints');
    const settings = await settingsOf(session);
    const readBack = parseProfile(profileText(settings));
    const changed = settings.find(([name, value]) => String(readBack.get(name)) !== value);
    if (changed) throw usageError(`--${changed[0]}: a value within blanks or quotes cannot be saved`);
    await writeSecretFile(path, profileText(settings));
    session.out.write(`saved ${path}\n`, { path });
    if ((await textOfFile(loginFiles(session.env)!.profile)) !== undefined)
      session.out.complain('Warning: commands use your login instead, until you run "rollcall logout"');
    return 0;
  },
});

export const profileShow = defineVerb({
  name: 'profile show',
  isOffline: true,
  usage: '',
  summary: 'shows the saved settings or those of your login, except the password',
  options: noOptions,
  async run({ args, session }) {
    const [saved, login] = [pathOf({ args, session }), loginFiles(session.env)!.profile];
    const path = (await textOfFile(login)) === undefined ? saved : login;
    const profile = readProfile(path, session.readFile);
    if (profile === undefined) throw failure(`there is no ${path}; "rollcall profile save" writes it`);
    const shown = (name: ProfileFlag, text: string): string => (name === 'user' ? text.split(':')[0]! : text);
    const rows = [...profile].map(([name, value]) => [name, name === 'password' ? '(saved)' : shown(name, `${value}`)]);
    rows.push(['path', path]);
    printService(session, { header: ['SETTING', 'VALUE'], rows, json: Object.fromEntries(rows) });
    return 0;
  },
});

export const profileRemove = defineVerb({
  name: 'profile remove',
  isOffline: true,
  usage: '',
  summary: 'removes the saved settings',
  options: noOptions,
  async run({ args, session }) {
    const path = pathOf({ args, session });
    session.out.write((await removeFile(path)) ? `removed ${path}\n` : `there is no ${path}\n`, { path });
    return 0;
  },
});

function pathOf({ args, session }: Pick<Invocation, 'args' | 'session'>): string {
  if (args.length > 0) throw usageError('the profile commands take no arguments');
  const path = profilePath(session.env);
  if (path === undefined) throw failure('neither XDG_CONFIG_HOME nor HOME is an absolute path');
  return path;
}

/** Files get absolute paths, because later commands run in other directories. */
async function settingsOf({ global }: Session): Promise<(readonly [ProfileFlag, string])[]> {
  const { cacert, cert, endpoints, key, password, passwordFile } = global;
  if ((cert === '') !== (key === '')) throw usageError('--cert and --key go together');
  if (global.user === '' && password + passwordFile !== '') throw usageError('a password needs --user');
  const files = { cacert, cert, key, 'password-file': passwordFile };
  for (const name of ['cacert', 'cert', 'key', 'password-file'] as const) {
    if (files[name] === '') continue;
    if ((await textOfFile(files[name])) === undefined) throw failure(`--${name}: there is no file ${files[name]}`);
    files[name] = resolve(files[name]);
  }
  const [user = '', ...rest] = global.user.split(':');
  const all = { ...files, endpoints: endpoints.join(), user, password: password || rest.join(':') };
  return profileFlags.flatMap((name) => (all[name] === '' ? [] : [[name, all[name]] as const]));
}
