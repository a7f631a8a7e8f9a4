// The real providers of the tests: Keycloak (Apache-2.0), Gitea (MIT) and Dex (Apache-2.0).

import { join } from 'node:path';
import { cached } from '../../harness/download-cache.ts';

export const keycloakTools: readonly string[] = ['java', 'mvn'];
export const giteaTools: readonly string[] = ['micromamba', 'git'];
export const dexTools: readonly string[] = ['go'];

/** Its directory, which a test must copy before it starts it. */
export function keycloakHome(): Promise<string> {
  return cached(`mvn --quiet --batch-mode dependency:copy -Dartifact=org.keycloak:keycloak-quarkus-dist:26.7.3:tar.gz -DoutputDirectory=.
    tar xzf keycloak-*.tar.gz --strip-components=1; rm keycloak-*.tar.gz
    bin/kc.sh build --db=dev-file`);
}

export async function giteaProgram(): Promise<string> {
  const script = 'micromamba create --quiet -y -p "$PWD/conda" -c conda-forge --no-deps gitea==1.25.5';
  return join(await cached(script), 'conda/bin/gitea');
}

/** Release 2.46.1. Go knows it only by its commit, because the path of its module lacks the major version. */
export async function dexProgram(): Promise<string> {
  const commit = '20261021142137-75eb19238e10';
  const script = `"$TEST_PROJECT/.ci/build-go-module" github.com/dexidp/dex/cmd/dex 0.0.0-${commit} "$PWD/dex" \\
    github.com/dexidp/dex/api/v2@v2.4.1-0.${commit}`;
  return join(await cached(script), 'dex');
}
