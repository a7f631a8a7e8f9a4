// What a person does with a cluster that has single sign-on: in a browser, and in a terminal without any settings.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import type { Machine } from '../../harness/joined-cluster.ts';
import { execute, rollcallBin, type Scope, spawnRollcall, temporaryDirectory } from '../../harness/rollcall.ts';

export const client = { id: 'rollcall', secret: 'a-Secret_with+odd/chars=' } as const;
export const pageOf = ({ endpoint }: Machine): string => `https://${endpoint}/ui/`;

export function setProvider(
  t: Scope,
  core: Machine,
  issuer: string,
  { id = client.id as string, secret = client.secret as string, flags = [] as string[] } = {},
) {
  const file = join(temporaryDirectory(t), 'secret');
  writeFileSync(file, `${secret}\n`);
  return core.run(
    'sign-on',
    'set',
    `--issuer=${issuer}`,
    `--client-id=${id}`,
    `--client-secret-file=${file}`,
    ...flags,
  );
}

export function laptop(t: Scope) {
  const env = { HOME: temporaryDirectory(t), XDG_CONFIG_HOME: '' };
  const run = (line: string) =>
    execute(process.execPath, [rollcallBin, ...line.replace(/^rollcall /, '').split(' '), '--command-timeout=30s'], {
      env,
    });
  return {
    run,
    directory: join(env.HOME, '.config/rollcall'),
    spawn: (line: string) => spawnRollcall(t, line.split(' '), env),
    async must(line: string): Promise<string> {
      const { code, stderr, stdout } = await run(line);
      if (code !== 0) throw new Error(`${line}: ${stderr}`);
      return stdout;
    },
  };
}

export async function loginLine(page: Page): Promise<string> {
  await page.getByRole('button', { name: 'Command line' }).click();
  return (await page.locator('.login-code code').textContent())!;
}
