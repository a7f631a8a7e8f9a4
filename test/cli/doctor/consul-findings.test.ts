import test from 'ava';
import { consulFindings, type MoveFacts } from '../../../cli/doctor/consul-findings.ts';
import type { ListedBridge } from '../../../cli/reads/bridge-read.ts';

const node = 'consul.sync';
const copy = (service: string, sourceNode: string) => ({ node, service, sourceNode });
const servers = copy('consul', 'server-1');
const forwarding = { name: 'host-a', consulForward: 'http://127.0.0.1:8501' };
const keysCopied = { at: 0, keys: 12 };
const finished = { consulNodes: ['server-1'] };

function report(facts: Partial<MoveFacts>, bridge: Partial<ListedBridge> = {}): string[] {
  const usual = { node, isCurrent: true, exports: true, externalNodes: [], handedOver: [], keysCopied: undefined };
  const bridges = [{ ...usual, consulNodes: ['server-1', 'Host-A', 'host-b'], ...bridge }];
  const findings = consulFindings({
    bridges,
    nodes: [forwarding],
    instances: [servers],
    locks: 0,
    hiddenQueries: [],
    nowMs: 60_000,
    ...facts,
  });
  return findings.map(({ state, text }) => `${state}: ${text.replace(`${node}: `, '')}`);
}

const complaints = (lines: readonly string[]): string => lines.filter((line) => !line.startsWith('ok')).join('\n');

test('a cluster that has nothing to do with Consul has no finding about it', (t) => {
  t.deepEqual(report({ bridges: [], nodes: [{ name: 'host-a' }], locks: 3 }), []);
});

test('doctor counts the moved hosts without servers and external nodes, and names what is only in Consul', (t) => {
  const nodes = [forwarding, { name: 'printer', external: { id: '' } }, { name: node }];
  const copies = [copy('web', 'host-b'), copy('db', 'host-b'), copy('cart', 'Host-A'), copy('vault', 'server-1')];
  const facts = { nodes, instances: [servers, ...copies, { node: 'host-a', service: 'web' }] };
  t.deepEqual(report(facts), [
    'ok: 1 of 2 hosts have moved',
    'ok: hosts only in Consul: host-b',
    'ok: services only in Consul: cart, db, vault',
    "ok: instances on Consul's servers: vault on server-1",
    "warning: instances that a moved host has only in Consul's agent: cart on Host-A",
    'ok: hosts that forward keys and locks to Consul: host-a (http://127.0.0.1:8501)',
  ]);
  t.is(complaints(report(facts, { handedOver: ['host-a'] })), '');
});

test('an external node is no host to move, and is named until it has been taken over', (t) => {
  const bridge = { consulNodes: ['server-1', 'rds', 'printer'], externalNodes: ['rds', 'printer'] };
  const lines = report({ instances: [servers, copy('db', 'rds')] }, bridge);
  t.is(lines[0], 'ok: 1 of 1 hosts have moved');
  t.is(complaints(lines), 'warning: external nodes, which have no agent, are only in Consul: db on rds, printer');
  const nodes = [forwarding, ...bridge.externalNodes.map((name) => ({ name, external: { id: '' } }))];
  t.regex(report({ nodes }, bridge).at(-1)!, /no host or service is left in Consul/);
});

test('long lists of hosts are cut', (t) => {
  const consulNodes = Array.from({ length: 500 }, (_, at) => `n${100 + at}`);
  t.regex(report({}, { consulNodes })[1]!, /: n100, .*, n109 and 490 more$/);
});

test('hosts must all forward or none, also without a bridge, but their URLs may differ', (t) => {
  const mixed = report({ bridges: [], nodes: [forwarding, { name: 'host-b' }] });
  t.regex(complaints(mixed), /^problem: a lock can have two holders, .*: host-b$/);
  t.is(complaints(report({ nodes: [forwarding, { name: 'host-b', consulForward: 'http://10.0.0.2:8500' }] })), '');
});

test('hosts that do not forward before the switch are a warning, and a problem once they hold locks', (t) => {
  const nodes = [{ name: 'host-a' }];
  t.regex(complaints(report({ nodes })), /^warning: no host forwards to Consul, and its keys have not been copied/);
  t.regex(complaints(report({ nodes, locks: 2 })), /^problem: .*the locks held here \(2\)/);
  t.is(complaints(report({ nodes: [] }, { exports: false })), '');
});

test('after the copy of the keys, doctor warns of those who still use the keys of Consul', (t) => {
  const nodes = [{ name: 'host-a' }];
  t.regex(complaints(report({}, { keysCopied })), /^warning: the keys \(12\) were copied 1m ago, but every host still/);
  t.regex(complaints(report({ nodes }, { keysCopied })), /^warning: .*the hosts that have not moved still get/);
  t.is(complaints(report({ nodes }, { ...finished, keysCopied })), '');
});

test('a bridge that does not export is a warning while hosts are on both sides', (t) => {
  t.regex(complaints(report({}, { exports: false })), /^warning: consul.sync does not export/);
  t.is(complaints(report({}, { ...finished, exports: false })), '');
});

test('when nothing is left, doctor names the next step, unless the bridge cannot know', (t) => {
  const last = (...given: Parameters<typeof report>): string => report(...given).at(-1)!;
  t.regex(last({}, finished), /next: stop the programs .*--copy-keys", start every host without --consul-forward$/);
  t.regex(last({}, { ...finished, keysCopied }), /next: start every host without --consul-forward$/);
  t.regex(last({ nodes: [{ name: 'host-a' }] }, { ...finished, keysCopied }), /next: stop the bridge, .*stop Consul$/);
  t.notRegex(last({}, { ...finished, isCurrent: false }), /next:/);
  t.notRegex(last({ instances: [servers, copy('vault', 'server-1')] }, finished), /next:/);
});
