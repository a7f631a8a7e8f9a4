// `acl explain`: names the rule that decides whether a token may do something. The decision is that of the
// hosts (access/acl/rights.ts), on the ACLs that the cluster has now.

import { anonymousToken, modeTexts, ruleText } from '../../access/acl/acl-records.ts';
import { type AclTable, isExpired } from '../../access/acl/acl-table.ts';
import { type Decision, needText } from '../../access/acl/rights.ts';
import { type Judgement, LoginJudge } from '../../access/login/judge-login.ts';
import { readTokenFile } from '../../common/consul/consul-options.ts';
import { printableLine } from '../../common/printable-text.ts';
import type { Token } from '../../registry/records/access/acl-records.ts';
import { givenNameOf, serviceNames } from '../../registry/records/instances/instance.ts';
import { defaultDatacenter } from '../../registry/records/names/dns-label.ts';
import { digestOf } from '../../registry/records/names/token-digest.ts';
import { exitCodes } from '../exit-error.ts';
import { readRegistry, readServiceNames } from '../reads/registry-read.ts';
import { ownDatacenter } from '../reads/routing-read.ts';
import { usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, textFlag } from '../verb.ts';
import { checkUsage, printOutcome, readTable } from './cluster-acls.ts';
import { questionOf } from './question.ts';
import { linkedIds, linkNames, linksText, tokenText } from './token-links.ts';

const noDecision: Decision = { isAllowed: false, rule: undefined };

export const aclExplain = defineVerb({
  name: 'acl explain',
  usage: '[--accessor ID | --token-file FILE] KIND read|write [NAME] | METHOD PATH | --method NAME --jwt-file FILE',
  summary: 'names the rule that allows or denies something, or explains a login',
  details:
    'Ask for a need, such as "key write shop/x", or for a request, such as "PUT /v1/kv/shop/x". Without a token,\n' +
    "it answers for the anonymous one, not for a host's default token. It exits with 1 if the rules deny it.\n" +
    'With --method, it tries a login as a host would, and says which check fails or what the rules bind. It makes no token.',
  options: {
    accessor: textFlag('', 'ID', 'accessor of the token'),
    'token-file': textFlag('', 'FILE', 'file whose first line is the secret of the token'),
    dc: textFlag('', 'NAME', 'the datacenter that is read; default: this one'),
    method: textFlag('', 'NAME', 'auth method of a login'),
    'jwt-file': textFlag('', 'FILE', 'file with the JWT of that login'),
  },
  async run({ args, session, values: { accessor, dc, jwtFile, method, tokenFile } }) {
    checkUsage(session, []);
    if (method !== '' || jwtFile !== '') {
      if (method === '' || jwtFile === '' || accessor !== '' || tokenFile + dc !== '' || args.length > 0) {
        throw usageError('to explain a login, give --method and --jwt-file, and nothing else');
      }
      return explainLogin(session, { method, jwtFile });
    }
    if (accessor !== '' && tokenFile !== '') throw usageError('--accessor and --token-file cannot be used together');
    const { datacenter: named, isSpelling, need: asked, note } = questionOf(args);
    const place = dc || named;
    const need = isSpelling ? { ...asked, label: await registeredName(session, asked.label) } : asked;
    const secret = readTokenFile('--token-file', tokenFile);
    const [table, datacenter = defaultDatacenter] = await Promise.all([readTable(session), ownDatacenter(session)]);
    const token =
      secret === undefined ? table.get('tokens', accessor || anonymousToken.id) : table.tokenWith(digestOf(secret));
    const flaw = token === undefined ? 'the cluster has no such token' : flawOf(table, token, session.clock.wallMs());
    const { isAllowed, rule } =
      token && !flaw ? table.rightsOf(token, datacenter).decide({ ...need, datacenter: place }) : noDecision;
    const reason =
      rule === undefined
        ? (flaw ?? `no rule applies in datacenter ${place ?? datacenter}`)
        : `${rule.from}${rule.line === undefined ? '' : `, line ${rule.line}`}: ${ruleText(rule)}`;
    const mode = table.mode ?? 'off';
    const lines = [
      `${isAllowed ? 'allowed' : 'denied'}: ${needText(need)}${token === undefined ? '' : ` for ${tokenText(token)}`}`,
      reason,
      ...(token === undefined ? ['only its host knows the token of a login; explain that with --method'] : []),
      ...(note === undefined ? [] : [note]),
      ...(mode === 'enforce' || isAllowed ? [] : [`${modeTexts[mode]}, so hosts still allow it`]),
    ];
    const json = { isAllowed, accessor: token?.id ?? null, need, rule: rule ?? null, reason, note, datacenter, mode };
    printOutcome(session, lines.map(printableLine).join('\n  '), json);
    return isAllowed ? 0 : exitCodes.error;
  },
});

async function registeredName(session: Session, name: string): Promise<string> {
  const wanted = serviceNames(name).service.toLowerCase();
  const names: string[] = [];
  for (const service of (await readServiceNames(session)).filter((each) => each.toLowerCase() === wanted)) {
    for (const { instance } of (await readRegistry(session, service)).instances) names.push(givenNameOf(instance));
  }
  return names.includes(name) ? name : (names[0] ?? name);
}

/** Why the token has no rights, whatever its rules say. */
function flawOf(table: AclTable, token: Token, wallMs: number): string | undefined {
  if (isExpired(token, wallMs)) return 'the token has expired';
  if (table.isOver(token, wallMs)) return 'the auth method of its login is gone';
  const unreadable = [...table.unreadable('policies'), ...table.unreadable('roles')];
  const lost = linkedIds(token, (id) => table.get('roles', id)).find((id) => unreadable.includes(id));
  return lost && `the token has no rights, because its policy or role ${lost} cannot be read`;
}

/**
 * `acl explain --method`: tries a login with the hosts' own code (access/login), on the ACLs that the cluster has now.
 * It fetches the issuer's keys from this machine, which may reach it when a host does not. Resolves with the exit
 * code.
 */
async function explainLogin(
  session: Session,
  { jwtFile, method }: { readonly method: string; readonly jwtFile: string },
): Promise<number> {
  const jwt = readTokenFile('--jwt-file', jwtFile) ?? '';
  const [table, datacenter = defaultDatacenter] = await Promise.all([readTable(session), ownDatacenter(session)]);
  const judgement = await new LoginJudge({ ...session, table: () => table, datacenter }).judge(method, jwt);
  const refusal = 'refusal' in judgement ? judgement.refusal : undefined;
  const bound = 'links' in judgement ? linkNames(table, judgement.links) : undefined;
  const mode = table.mode ?? 'off';
  const lines = [
    bound
      ? `allowed: the token gets ${linksText(bound)}`
      : `denied by the check "${refusal!.check}": ${refusal!.message}`,
    ...details(judgement),
    ...(mode === 'off' ? [`${modeTexts[mode]}, so hosts refuse every login`] : []),
  ];
  printOutcome(session, lines.map(printableLine).join('\n  '), {
    isAllowed: bound !== undefined,
    check: refusal?.check ?? null,
    reason: refusal?.message ?? null,
    claims: judgement.claims ?? null,
    rules:
      judgement.outcomes?.map(({ result, rule: { id, selector }, text }) => ({ id, selector, result, text })) ?? [],
    bound: bound ?? null,
    mode,
  });
  return bound === undefined ? exitCodes.error : 0;
}

function details({ claims, outcomes = [] }: Judgement): readonly string[] {
  return [
    ...Object.entries(claims ?? {}).flatMap(([kind, mapped]: [string, object]) =>
      Object.entries(mapped).map(([name, value]) => `${kind}.${name} is ${JSON.stringify(value)}`),
    ),
    ...outcomes.map(({ rule, text }) => `rule ${rule.id} (${rule.selector || 'no selector'}) ${text}`),
  ];
}
