// `npm run build`: bundles several hundred modules, and the libraries
// that they use, into the few files that bin/rollcall runs. From its sources, a host takes twice as long
// to start, and 30 MB more memory. Stack traces have the names
// of the sources, and with NODE_OPTIONS=--enable-source-maps their lines too.

import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { lateLibraries } from '../common/runtime/late-libraries.ts';
import { clientLibraries, lateBuiltins, lazyExports, librariesAsFiles, sharedLayers } from './bundle-plugins.ts';
import { sourceCommit } from './source-commit.ts';

const root = join(import.meta.dirname, '..');
const program = join(root, 'dist/program');
/** The folder of the dashboard's page, next to the program. */
const page = 'ui';
/** Threads are started by file name, next to the module that starts them. */
const threads = [
  'server/storage/wal/log-worker.ts',
  'server/auth/password-worker.ts',
  'server/join/keeper-worker.ts',
  'dns/threads/answering-thread.ts',
];

/** Loaded by file name too, with `require`, when they are needed. */
const lateModules = ['agent/definitions/hcl-library.cts', 'common/x509/asn1-library.cts', 'proxy/http/llhttp-code.cts'];

/**
 * Native code is loaded from its own package. `debug` uses supports-color if it is installed, which
 * only the tools of development do.
 */
export const unbundled = ['koffi', 'supports-color'];

const programOptions = {
  entryPoints: ['bin/servers.ts', ...threads],
  entryNames: '[name]',
  outdir: program,
  bundle: true,
  splitting: true,
  format: 'esm',
  platform: 'node',
  target: 'node26',
  // V8 keeps the text of every module, and comments and indentation are a quarter of it.
  minifyWhitespace: true,
  lineLimit: 120,
  absWorkingDir: root,
  sourcemap: true,
  sourcesContent: false,
  external: ['rocksdb', ...unbundled],
  // CommonJS libraries use this to load Node's own modules.
  banner: { js: `import { createRequire } from 'node:module';\nconst require = createRequire(import.meta.url);` },
  logLevel: 'warning',
} satisfies BuildOptions;

const lateOptions = {
  ...programOptions,
  entryPoints: [...lateModules, ...clientLibraries.map((name) => ({ in: name, out: basename(name) }))],
  format: 'cjs',
  outExtension: { '.js': '.cjs' },
  splitting: false,
  banner: {},
} satisfies BuildOptions;

/** Shared files would bring these the code of all roles. They read no file that needs a late library. */
const aloneOptions = {
  ...programOptions,
  entryPoints: ['bin/main.ts', 'bin/command-first.ts', 'bin/privileged.ts', 'common/job/job-watchdog.ts'],
  splitting: false,
  external: [...unbundled, '@humanwhocodes/momoa', ...Object.keys(lateLibraries)],
} satisfies BuildOptions;

export interface ProgramFile {
  readonly name: string;
  readonly contents: Buffer;
}

/** The modules of the program, their source maps, and the help texts. `options` take precedence. */
export async function programFiles(
  options: Pick<BuildOptions, 'external' | 'plugins' | 'sourcemap'> = {},
): Promise<readonly ProgramFile[]> {
  const define = {
    bundledCommit: JSON.stringify(sourceCommit(root)),
    // Otherwise winston loads a library of colors for its own debugging.
    'process.env.NODE_ENV': JSON.stringify('production'),
  };
  const common = (...plugins: Plugin[]) => ({
    ...options,
    define,
    plugins: [...plugins, ...(options.plugins ?? [])],
    write: false as const,
  });
  const results = await Promise.all([
    build({ ...programOptions, ...common(lazyExports) }),
    build({
      ...programOptions,
      ...common(lateBuiltins, librariesAsFiles, sharedLayers),
      entryPoints: ['bin/client.ts'],
    }),
    build({ ...lateOptions, ...common(lazyExports) }),
    build({ ...aloneOptions, ...common(lateBuiltins), external: aloneOptions.external }),
  ]);
  const modules = results
    .flatMap(({ outputFiles }) => outputFiles)
    .map(({ path, contents }) => ({ name: basename(path), contents: Buffer.from(contents) }));
  const { helpTexts } = await import('./help-texts.ts');
  return [...modules, { name: 'help.json', contents: Buffer.from(JSON.stringify([...(await helpTexts())])) }];
}

async function bundleProgram(): Promise<void> {
  const files = await programFiles();
  mkdirSync(program, { recursive: true });
  const written = new Set(files.map(({ name }) => name));
  for (const name of readdirSync(program)) if (!written.has(name) && name !== page) rmSync(join(program, name));
  for (const { name, contents } of files) writeFileSync(join(program, name), contents);
}

const pageNotice =
  '/*! The dashboard contains Preact, (c) 2015-present Jason Miller, Preact Signals, (c) 2022-present Preact Team, ' +
  'dagre with graphlib, (c) 2012-2014 Chris Pettitt, and CodeMirror with Lezer, (c) 2016-present Marijn Haverbeke ' +
  'and others, under the MIT licence: https://opensource.org/license/mit, and yaml, (c) Eemeli Aro, under the ISC ' +
  'licence: https://opensource.org/license/isc-license-txt, and jsdiff, (c) 2009-2015 Kevin Decker, under the BSD ' +
  'licence: https://opensource.org/license/bsd-3-clause */';

/** The dashboard's page. dashboard/page-files.ts knows its files. */
async function bundlePage(): Promise<void> {
  const sources = join(root, 'dashboard/page');
  await build({
    entryPoints: ['main.tsx', 'style/page.css'].map((path) => ({ in: join(sources, path), out: 'page' })),
    outdir: join(program, page),
    bundle: true,
    // The layout of the map, the view Keys and its editor are files of their own. chunk.js has what Keys shares.
    splitting: true,
    chunkNames: '[name]',
    minify: true,
    format: 'esm',
    platform: 'browser',
    target: 'es2022',
    // The libraries have no such comment of their own, or one that only names another file.
    legalComments: 'none',
    footer: { js: pageNotice },
    logLevel: 'warning',
  });
  for (const name of ['index.html', 'icon.svg']) copyFileSync(join(sources, name), join(program, page, name));
}

if (import.meta.main) {
  await bundleProgram();
  await bundlePage();
}
