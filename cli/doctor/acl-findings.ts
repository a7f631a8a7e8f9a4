// Whether ACLs protect what an operator expects them to: on every host, with all their records, and
// against changes by others. Pure.

import { anonymousToken } from '../../access/acl/acl-records.ts';
import type { AclTable } from '../../access/acl/acl-table.ts';
import type { StoredQuery } from '../../registry/catalog/query-table.ts';
import { aclKey, aclLists } from '../../registry/records/access/acl-records.ts';
import type { LeaseRecord } from '../../registry/records/leases/lease-record.ts';
import { quoted } from '../../registry/records/names/dns-label.ts';
import type { ReaderRecord } from '../../registry/records/reports/reader-record.ts';
import { missedRules, missedRulesAdvice } from '../consul/exported-rights.ts';
import { listed } from '../format/columns.ts';
import { type AclState, problemText } from '../reads/acl-read.ts';
import { type Finding, ok, problem, shortened, warning } from './finding.ts';

const subject = 'acls';

export interface AclFacts extends AclState {
  readonly leases: readonly LeaseRecord[];
  /** Whether the cluster has a bridge from Consul. */
  readonly hasBridge: boolean;
  /** The hosts that a bridge exports. */
  readonly exported: readonly string[];
  readonly queries: readonly Pick<StoredQuery, 'id' | 'Name' | 'Token'>[];
}

export function aclFindings(facts: AclFacts): Finding[] {
  const { hasAuthentication, hasBridge, table } = facts;
  const problems = facts.problems.map((it) => problem(subject, problemText(it), it.advice));
  if ((table.mode ?? 'off') === 'off')
    return hasBridge && problems.length === 0 ? unusedTokenFindings(table) : problems;
  const findings = [
    ...(problems.length === 0 ? [modeFinding(table)] : problems),
    ...dataDirFindings(facts),
    ...defaultTokenFindings(facts),
    ...dnsRightsFindings(facts),
    ...shortened(missedRules(table, facts.exported).map((text) => problem(subject, text, missedRulesAdvice))),
    ...recordFindings(table),
    ...queryFindings(facts),
  ];
  if (hasAuthentication === false) {
    const text = 'the cluster has no authentication, so every client of its etcd port can change the ACLs';
    findings.push(warning(subject, text, 'secure the cluster, as in docs/reference/security.md'));
  }
  return findings;
}

function unusedTokenFindings(table: AclTable): Finding[] {
  if (table.all('tokens').every(({ id }) => id === anonymousToken.id)) return [];
  const text = "tokens are stored, but ACLs are off, so hosts that have moved allow what Consul's ACLs deny";
  return [warning(subject, text, 'try them with "rollcall acl enable --log-only", then run "rollcall acl enable"')];
}

function modeFinding({ mode }: AclTable): Finding {
  if (mode === 'enforce') return ok(subject, 'they are enforced');
  const advice = 'when "rollcall acl status" lists no denial that you do not want, run "rollcall acl enable"';
  return warning(subject, 'they are only logged, so nothing is denied', advice);
}

function dataDirFindings({ readers }: AclFacts): Finding[] {
  const names = enforcingNames(readers.filter(({ lacksDataDir }) => lacksDataDir === true));
  if (names.length === 0) return [];
  const text = `these do not know the ACLs after a restart while the cluster is away: ${listed(names)}`;
  return [warning(subject, text, 'start them with --data-dir')];
}

function defaultTokenFindings({ readers, table }: AclFacts): Finding[] {
  const names = enforcingNames(readers.filter(({ lacksToken }) => lacksToken === true));
  if (names.length === 0) return [];
  const text = `the token for DNS is deleted or has expired, so under ACLs every query fails: ${listed(names)}`;
  const advice =
    'put a valid secret into the file of --acl-default-token-file or --acl-dns-token-file, and send SIGHUP';
  return [(table.mode === 'enforce' ? problem : warning)(subject, text, advice)];
}

/** Only a warning, because such a host may have no DNS clients. */
function dnsRightsFindings({ readers }: AclFacts): Finding[] {
  const names = enforcingNames(readers.filter(({ lacksRights }) => lacksRights === true));
  if (names.length === 0) return [];
  const text = `these find no service in DNS under ACLs, because their default token may read none: ${listed(names)}`;
  return [warning(subject, text, 'give --acl-default-token-file a token that may read services and nodes')];
}

/** ACLs do not bind the clients of a proxy. */
function enforcingNames(readers: readonly ReaderRecord[]): string[] {
  return [...new Set(readers.map(({ name }) => name))].filter((name) => /^(dns|host) on /.test(name));
}

function queryFindings({ queries, table }: AclFacts): Finding[] {
  const names = queries.flatMap(({ id, Name, Token }) => (Token && !table.tokenWith(Token) ? quoted(Name || id) : []));
  if (names.length === 0) return [];
  const advice = 'if they are copies from Consul, repeat "rollcall acl import"; otherwise, give them another token';
  return [warning(subject, `these prepared queries have a token that is not known here: ${listed(names)}`, advice)];
}

function recordFindings(table: AclTable): Finding[] {
  const keys = aclLists.flatMap((list) => table.unreadable(list).map((id) => aclKey(list, id)));
  const advice = 'correct or delete the key: until then, the tokens that depend on it have no rights';
  return shortened(keys.map((key) => problem(subject, `${key} cannot be read`, advice)));
}
