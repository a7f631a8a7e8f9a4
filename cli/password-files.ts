// Decides whether `auth setup` may take the password that a file already has, and tells the operator.
// The source of 0.4.0 contained three such files, so everybody knows their passwords.

import { createHash } from 'node:crypto';
import type { Output } from './output.ts';
import { othersCanRead, textOfFile } from './secret-files.ts';

/** The SHA-256 digest of each published password, by the name of its file. */
const published: Readonly<Record<string, string>> = {
  'rollcall-dns': '815788e8a031bc68f731082a19b9e2faef23be1ff3488025b0b471cd57a8f15d',
  'rollcall-proxy': '97b025f837147e195ad78ed1a78533add507c44066cb59cef53a92e627dad348',
  'rollcall-reader': '29523dd5ac7572ee8f9e9aae77f0ef0b073ebc7159319ab00ad646cc59f91da5',
};

/** The users that `auth setup` of 0.4.0 may have given a published password. */
export const exposedUsers: readonly string[] = Object.keys(published);

/** The password in the file of a new user. Undefined if there is none, or if it must be replaced. */
export async function reusablePassword(path: string, out: Output): Promise<string | undefined> {
  const password = await firstLine(path);
  if (password.trim() === '') return undefined;
  if (isPublished(password)) {
    out.complain(`Warning: ${path} has a published password, which is never used. The user gets a new one.`);
    return undefined;
  }
  out.complain(`Reusing the existing password in ${path}.`);
  if (await othersCanRead(path)) {
    out.complain(`Warning: other users can read ${path}. It should belong to you, and have mode 0600.`);
  }
  return password;
}

/** Warns about the file of an existing user. Its password stays, because running programs depend on it. */
export async function warnIfPublished(path: string, out: Output): Promise<void> {
  // The command does not need this file, so it goes on if the file cannot be read.
  if (!isPublished(await firstLine(path).catch(() => ''))) return;
  out.complain(
    `Warning: ${path} has a published password, and its user exists. ` +
      'Change that password: see "From 0.4.0" in docs/reference/upgrading.md.',
  );
}

async function firstLine(path: string): Promise<string> {
  return ((await textOfFile(path)) ?? '').split(/\r?\n/, 1)[0]!;
}

function isPublished(password: string): boolean {
  return Object.values(published).includes(createHash('sha256').update(password.trim()).digest('hex'));
}
