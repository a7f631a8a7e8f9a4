// How bundle.ts keeps a process from loading what it does not use.

import { basename, join, relative, sep } from 'node:path';
import type { Plugin } from 'esbuild';

/**
 * An import of one of Node's modules reads all its exports. For these two, that loads a WebSocket client and
 * the system's certificates at every start, so the bundle gets them with `require`.
 */
export const lazyExports: Plugin = {
  name: 'lazy-exports',
  setup(bundler) {
    bundler.onResolve({ filter: /^(node:)?(http|tls)$/ }, ({ kind, path }) =>
      kind === 'import-statement' ? { path, namespace: 'required' } : undefined,
    );
    bundler.onLoad({ filter: /./, namespace: 'required' }, ({ path }) => ({
      contents: `module.exports = require('${path}');`,
    }));
  },
};

/** Each of Node's modules is loaded when one of its exports is first used. That saves a command 40 ms. */
export const lateBuiltins: Plugin = {
  name: 'late-builtins',
  setup(bundler) {
    bundler.onResolve({ filter: /^node:/ }, ({ kind, path }) =>
      kind === 'import-statement' ? { path, namespace: 'late' } : undefined,
    );
    // The bundler's wrapper of a CommonJS module copies its own properties, and inherits from its prototype.
    bundler.onLoad({ filter: /./, namespace: 'late' }, ({ path }) => ({
      contents: `let loaded;
        const get = (_, name) => (name === '__esModule' ? false : (loaded ??= process.getBuiltinModule('${path}'))[name]);
        module.exports = Object.create(new Proxy({}, { get }));`,
    }));
  },
};

/** The late libraries, of which a command reads the file only if it uses one. A server has their text from its start. */
export const clientLibraries = ['@humanwhocodes/momoa', 'dns2', 're2js', 'ws', 'yaml'];

export const librariesAsFiles: Plugin = {
  name: 'libraries-as-files',
  setup(bundler) {
    bundler.onResolve({ filter: /./ }, ({ importer, path }) =>
      importer.endsWith('library-loaders.cts') && clientLibraries.includes(path)
        ? { path: `./${basename(path)}.cjs`, external: true }
        : undefined,
    );
  },
};

/**
 * The bundler makes one file of all modules that the same entries reach, and so would cut what every verb needs into a
 * hundred files. Here each entry imports the whole layer below it, which keeps that layer in one file.
 */
export const sharedLayers: Plugin = {
  name: 'shared-layers',
  setup(bundler) {
    const root = bundler.initialOptions.absWorkingDir!;
    bundler.onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) =>
      kind === 'dynamic-import' ? { path: relative(root, join(resolveDir, path)), namespace: 'layered' } : undefined,
    );
    bundler.onLoad({ filter: /./, namespace: 'layered' }, ({ path }) => {
      const layers = ['bin/client.ts', ...(path.startsWith(join('cli', 'verbs', sep)) ? [] : registryLayer)];
      if (path.startsWith(join('cli', 'kv', sep))) layers.push('cli/kv/key-store.ts', 'cli/kv/kv-output.ts');
      const imports = layers.map((layer) => `import ${JSON.stringify(join(root, layer))};`);
      return { contents: `${imports.join('')} export * from ${JSON.stringify(join(root, path))};`, resolveDir: root };
    });
  },
};

/** What nearly all verbs need, except etcdctl's. */
const registryLayer = ['cli/agent-reads.ts', 'cli/cluster-call.ts', 'cli/reads/registry-read.ts'];
