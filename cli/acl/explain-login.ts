// `acl explain --method`: tries a login with the hosts' own code (access/login), on the ACLs that the
// cluster has now. It fetches the issuer's keys from this machine, which may reach it when a host does not.

import { modeTexts } from '../../access/acl/acl-records.ts';
import { type Judgement, LoginJudge } from '../../access/login/judge-login.ts';
import { readTokenFile } from '../../common/consul/consul-options.ts';
import { printableLine } from '../../common/printable-text.ts';
import { defaultDatacenter } from '../../registry/model/datacenter-record.ts';
import { exitCodes } from '../exit-error.ts';
import type { Session } from '../session.ts';
import { ownDatacenter } from '../sites/routing-read.ts';
import { printOutcome, readTable } from './cluster-acls.ts';
import { linkNames, linksText } from './token-links.ts';

/** Resolves with the exit code. */
export async function explainLogin(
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
