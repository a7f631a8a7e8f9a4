// Keycloak, from Maven's repository.

import { cached } from '../../harness/download-cache.ts';

export const keycloakTools: readonly string[] = ['java', 'mvn'];

/** Its directory, which a test must copy before it starts it. */
export function keycloakHome(): Promise<string> {
  return cached(`mvn --quiet --batch-mode dependency:copy -Dartifact=org.keycloak:keycloak-quarkus-dist:26.7.3:tar.gz -DoutputDirectory=.
    tar xzf keycloak-*.tar.gz --strip-components=1; rm keycloak-*.tar.gz
    bin/kc.sh build --db=dev-file`);
}
