// The error for an unknown command: our equivalent if the command is Consul's or kubectl's, and
// otherwise the nearest name.

import { nearestName } from '../common/config/nearest.ts';
import { UsageError } from '../common/runtime/role.ts';

const equivalents: ReadonlyMap<string, string> = new Map([
  ['members', '"rollcall node list" for hosts, and "rollcall member list" for core nodes'],
  ['catalog', '"rollcall service list" or "rollcall node list"'],
  ['catalog services', '"rollcall service list"'],
  ['catalog nodes', '"rollcall node list"'],
  ['catalog datacenters', '"rollcall datacenter list"'],
  ['services', '"rollcall service list"'],
  [
    'services register',
    '"rollcall service register NAME --port PORT", or put the file into the --config-dir of a host',
  ],
  ['services deregister', '"rollcall service deregister NAME ID"'],
  ['intention create', '"rollcall intention allow CALLER SERVICE"'],
  ['intention check', '"rollcall intention show SERVICE", or "rollcall intention verify SERVICE" to try it'],
  ['intention get', '"rollcall intention show SERVICE"'],
  ['intention match', '"rollcall intention show SERVICE"'],
  ['intention delete', '"rollcall intention revoke CALLER SERVICE"'],
  ['operator', '"rollcall member list" or "rollcall doctor"'],
  ['operator raft list-peers', '"rollcall member list", or "rollcall endpoint status --cluster" to see the leader'],
  ['operator raft remove-peer', '"rollcall member remove ID"'],
  ['operator raft transfer-leader', '"rollcall move-leader ID"'],
  ['maint', '"rollcall node drain NODE" or "rollcall service drain NAME ID"; --undo ends the maintenance'],
  ['leave', '"rollcall node drain NODE", and then stop "rollcall host"'],
  ['force-leave', '"rollcall node forget NODE"'],
  ['join', '"rollcall join-token create", and then "rollcall host --join TOKEN"'],
  ['reload', 'SIGHUP, which makes "rollcall host" read its definition files again'],
  ['config', '"rollcall export" to read rules, policies and intentions, and "rollcall profile" for your own settings'],
  ['config write', '"rollcall apply -f FILE"'],
  ['info', '"rollcall status" or "rollcall doctor"'],
  ['monitor', '"rollcall service watch" for changes, or "journalctl -f -u rollcall-host" for the log'],
  ['describe', '"rollcall explain SERVICE" or "rollcall node show NODE"'],
  ['tls', '"rollcall cert create"'],
  ['snapshot inspect', '"rollcall snapshot status FILE"'],
  ['config delete', '"rollcall service rules remove NAME" or "rollcall service policy remove NAME"'],
  ['connect', '"rollcall intention" to say who may call a service, and "rollcall virtual" to reach services by name'],
  ['keygen', '"rollcall join-token create"; there is no gossip, so there is no key for it'],
  ['login', '"rollcall profile save" for yourself; workloads log in with "consul login"'],
  [
    'intention deny',
    '"rollcall intention show SERVICE": an enforced intention denies every caller that it does not list',
  ],
  ['kv ls', '"rollcall kv list"'],
  ['kv dump', '"rollcall kv export"'],
  ['service stop', '"rollcall service drain NAME ID"'],
  ...['undrain', 'enable', 'resume'].map(
    (word) => [`service ${word}`, '"rollcall service drain NAME ID --undo"'] as const,
  ),
  ['node cordon', '"rollcall node drain NODE"'],
  ...['undrain', 'uncordon'].map((word) => [`node ${word}`, '"rollcall node drain NODE --undo"'] as const),
  ['kv set', '"rollcall kv put KEY VALUE"'],
  ['service get', '"rollcall service show NAME"'],
  ['service describe', '"rollcall service show NAME" or "rollcall explain NAME"'],
  ['service status', '"rollcall service list" or "rollcall status"'],
  ['token list', '"rollcall join-token list" or "rollcall acl tokens"'],
  ['earlier-values list', '"rollcall earlier-values keep" without a prefix'],
  ['import', '"rollcall apply -f FILE" for settings, and "rollcall kv import @FILE" for keys'],
  ['diff', '"rollcall apply -f FILE --dry-run"'],
  ['plan', '"rollcall apply -f FILE --dry-run"'],
  ['logs', '"rollcall service history NAME", or "journalctl -u rollcall-host" for the log'],
  ['drain', '"rollcall node drain NODE" or "rollcall service drain NAME ID"'],
  ['cordon', '"rollcall node drain NODE"'],
  ['uncordon', '"rollcall node drain NODE --undo"'],
  ['backup', '"rollcall snapshot save FILE"'],
  ['restore', '"rollcall snapshot restore --help"'],
  ['acl policy', '"rollcall acl create-token --policy NAME --rules TEXT"'],
]);

/** `unknown` has no meaning, and `rest` are the arguments after it. `names` are the commands to guess from. */
export function unknownCommand(unknown: string, rest: readonly string[], names: readonly string[]): UsageError {
  const [group = '', word] = unknown.split(' ');
  const phrases = [...[2, 1, 0].map((count) => [unknown, ...rest.slice(0, count)].join(' ')), group];
  const equivalent = phrases.map((phrase) => equivalents.get(phrase)).find((text) => text !== undefined);
  const nearest = word === undefined ? nearestName(unknown, names) : nearestInGroup(group, word, names);
  const overview = word === undefined ? '' : `; "rollcall ${group} --help" lists the commands`;
  const guess = nearest === undefined ? overview : `; did you mean "${nearest}"?`;
  return new UsageError(`unknown command "${unknown}"${equivalent === undefined ? guess : `; use ${equivalent}`}`);
}

/** Only the mistyped word is compared, or the name of the group would make every command look similar. */
function nearestInGroup(group: string, word: string, names: readonly string[]): string | undefined {
  const members = names.map((name) => name.split(' ')).filter(([first, second]) => second && first!.startsWith(group));
  const nearest = nearestName(
    word,
    members.map(([, second]) => second!),
  );
  return members.find(([, second]) => second === nearest)?.join(' ');
}
