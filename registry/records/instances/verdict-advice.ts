// What an operator can do about a failing check or a maintenance, as short sentences. They follow
// from the type of the check and from the words in its output that every system uses.

import { shellWord } from '../../../common/shell-word.ts';
import type { Instance, InstanceCheck } from './instance.ts';
import { isAliveCheck } from './wrapped-checks.ts';

/** The type of the check that repeats what Kubernetes says, as in consul-k8s. */
export const readinessCheckType = 'kubernetes-readiness';
/** The check that readers add to an instance without a guard, while its intention is enforced. */
export const unguardedCheckId = '_intention';
/** The check that an agent adds to the instances at its address, while the interface of `--advertise` lacks that. */
export const absentAddressCheckId = '_address';
/** The check that a copy of a machine adds to the instances at an address of its original. */
export const copiedAddressCheckId = '_copied_address';

const refusedAdvice = 'nothing listens there: start the service, or correct its address or port';

const causes: readonly (readonly [RegExp, string])[] = [
  [/^\d+ of \d+ successes so far/, 'wait: the check passes after more successes in a row'],
  [/ECONNREFUSED (?:127\.0\.0\.1|::1):/, refusedAdvice],
  [
    /ECONNREFUSED|connection refused/i,
    `${refusedAdvice}; if it listens only on 127.0.0.1, let it listen on this address too`,
  ],
  [/EHOSTUNREACH|ENETUNREACH|no route to host/i, 'the address cannot be reached: look at the network and the address'],
  [/ENOTFOUND|EAI_AGAIN|no such host/i, 'the host name in the check has no address: correct it, or look at DNS'],
  [
    /no answer within|timed? ?out|timeout|ETIMEDOUT|deadline exceeded/i,
    'the service answers too slowly or not at all: look at its load',
  ],
  [
    /certificate|self.signed|TLS|SSL/i,
    'the TLS connection fails: look at the certificate of the service, or give the check tls_skip_verify',
  ],
  [
    /^400\b|^HTTP \w+ http:\S+ (?:the connection was closed|read ECONNRESET)/,
    'look at the log of the service; if it speaks HTTPS, give the check a URL with https://',
  ],
  [/\b40[13]\b/, 'the service refuses the check: let the check send what it asks for, or use another path'],
  [/\b404\b/, 'the path of the check does not exist: correct it in the definition'],
  [/\b5\d\d\b/, 'the service itself reports an error: look at its log'],
];

/** `check` is not passing. */
export function checkAdvice({ type, output, id, ofNode }: InstanceCheck): string {
  if (ofNode) return `the check ${id} is about the whole node: look at the machine, not at the service`;
  if (id === absentAddressCheckId) return 'start the VPN or the interface on its machine';
  if (id === copiedAddressCheckId) return 'leave the address out of its definition, or give that of its own machine';
  if (id === unguardedCheckId)
    return 'start "rollcall guard" on its machine; "rollcall intention show SERVICE" says what is missing';
  if (type === readinessCheckType) return 'Kubernetes decides this: look at the pods with "kubectl describe"';
  // The agent names the result of a container's HEALTHCHECK so.
  if (type === 'ttl' && id.endsWith(':healthcheck')) {
    return "the container's HEALTHCHECK has not succeeded yet, or fails: look at the log of the container";
  }
  if (isAliveCheck({ id }))
    return 'its "rollcall run" or SDK has stopped reporting to the agent: it was killed, or its log says why the agent refuses it';
  if (type === 'ttl') return `the service reports check ${id} by itself, too late or as failing: look at its log`;
  // The text after the code of an HTTP response is about other services.
  const [text] = (type === 'http' ? /^[1-5]\d\d\b/.exec(output) : null) ?? [output];
  return causes.find(([words]) => words.test(text))?.[1] ?? 'look at the log of the service';
}

export function maintenanceAdvice({ id, node, sourceNode }: Instance, maintenance: InstanceCheck): string {
  const isWholeNode = !maintenance.id.startsWith('_service');
  if (sourceNode !== undefined)
    return `to end it, run on ${sourceNode}: consul maint -disable${isWholeNode ? '' : ` -service ${shellWord(id)}`}`;
  const path = isWholeNode ? '/v1/agent/maintenance' : `/v1/agent/service/maintenance/${encodeURIComponent(id)}`;
  return `to end it, send PUT ${path}?enable=false to the agent of ${node || 'its host'}`;
}
