// The licences of everything in a package. A library's own files cover its own code; `notices/`
// covers the code of others inside it, and libraries without a licence file. `reviewed.json` there
// lists each version that was searched for such code, with the notices that it needs.

import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

const rule = `\n\n${'='.repeat(80)}\n\n`;

export interface Library {
  /** `NAME@VERSION`, as in reviewed.json. */
  readonly id: string;
  /** Below the project's directory. */
  readonly path: string;
}

/** Something that a package contains besides the program. */
export interface OtherPart {
  /** `NAME@VERSION`, as in reviewed.json. */
  readonly id: string;
  /** The licence file that comes with it. */
  readonly licence?: string;
}

/** The npm packages that program, store and dashboard may contain. */
export async function productLibraries(root: string): Promise<Library[]> {
  const { packages } = JSON.parse(await readFile(join(root, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly version: string; readonly dev?: boolean }>>;
  };
  // The builds of koffi for each platform have its version and its licence.
  return Object.entries(packages)
    .filter(([path, { dev }]) => path !== '' && dev !== true && !path.startsWith('node_modules/@koromix/koffi-'))
    .map(([path, { version }]) => ({ id: `${path.split('node_modules/').at(-1)}@${version}`, path }));
}

/** The names of the notices of each `NAME@VERSION`. */
export async function reviewedParts(root: string): Promise<Readonly<Record<string, readonly string[]>>> {
  return JSON.parse(await readFile(join(root, 'deploy/package/notices/reviewed.json'), 'utf8'));
}

/** Throws if a library or part has not been reviewed, or has no licence. */
export async function licenceTexts(root: string, parts: readonly OtherPart[] = []): Promise<string> {
  const reviewed = await reviewedParts(root);
  const libraries = await Promise.all(
    (await productLibraries(root)).map(async ({ id, path }) => ({ id, licence: await licenceIn(join(root, path)) })),
  );
  const texts = [`Rollcall\n\n${await readFile(join(root, 'LICENSE'), 'utf8')}`];
  const notices = new Set<string>();
  for (const { id, licence = '' } of [...libraries, ...parts]) {
    const needed = reviewed[id];
    if (needed === undefined)
      throw new Error(`${id} is not in deploy/package/notices/reviewed.json: see DEPENDENCIES.md`);
    if (licence === '' && needed.length === 0) throw new Error(`${id} has no licence`);
    const references = needed.length === 0 ? '' : `See also these notices below: ${needed.join(', ')}.\n\n`;
    texts.push(`${id}\n\n${references}${licence}`.trimEnd());
    for (const name of needed) notices.add(name);
  }
  for (const name of [...notices].sort()) {
    texts.push(`Notice: ${name}\n\n${await readFile(join(root, 'deploy/package/notices', `${name}.txt`), 'utf8')}`);
  }
  return texts.join(rule);
}

async function licenceIn(directory: string): Promise<string> {
  const files = (await readdir(directory)).filter((name) => /^(licen[cs]e|copying|notice)/i.test(name)).sort();
  return (await Promise.all(files.map((name) => readFile(join(directory, name), 'utf8')))).join('\n');
}
