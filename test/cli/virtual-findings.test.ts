import test from 'ava';
import { virtualFindings } from '../../cli/doctor/virtual-findings.ts';
import { parseRange, type VirtualRange } from '../../network/virtual/range.ts';
import type { TestedWay } from '../../network/virtual/way-test.ts';
import { execute, rollcallBin } from '../harness/rollcall.ts';

const range = parseRange('198.18.0.0/28') as VirtualRange;
const ours = 'table ip rollcall {\n\tchain sign {\n\t}\n}\n';

function report(way: Partial<TestedWay>): string {
  const findings = virtualFindings({
    setup: { id: '1', range, port: 986, interfaces: ['docker0'], users: [] },
    overlaps: [],
    taken: 0,
    name: '_proxy.virtual.rollcall.internal',
    found: [range.testAddress],
    outcome: 'greeted',
    rules: { nft: ours, iptables: '' },
    ...way,
  });
  return findings.map(({ advice, state, text }) => `${state}: ${text}; ${advice}`).join('\n');
}

const chain = (name: string, ...rules: string[]) =>
  `\tchain ${name} {\n${rules.map((rule) => `\t\t${rule}\n`).join('')}\t}\n`;
const closed = (hook: string) => `type filter hook ${hook} priority filter; policy drop;`;
const counter = 'counter packets 0 bytes 0';

test('a range that fills up is a warning, and a full one a problem', (t) => {
  t.deepEqual(
    [12, 13, 14].map((taken) => report({ taken }).split(':')[0]),
    ['ok', 'warning', 'problem'],
  );
});

test('the set-up of an older release is a warning', (t) => {
  t.regex(
    report({ rules: { nft: 'table ip rollcall {\n}\n', iptables: '' } }),
    /^warning: the set-up lacks some rules/,
  );
});

test('a rule counts only for the chains that lead to it', (t) => {
  const input = chain('INPUT', closed('input'), `${counter} jump user-input`);
  const user = chain('user-input', `ip daddr 198.18.0.15 tcp dport 986 ${counter} accept`);
  const output = chain('OUTPUT', closed('output'), `oifname "lo" ${counter} accept`);
  const nft = `${ours}table ip filter {\n${input}${user}${output}}\n`;
  const iptables = `*filter
:INPUT DROP [0:0]
:OUTPUT ACCEPT [0:0]
-A INPUT -j user-input
-A user-input -d 198.18.0.15/32 -p tcp --dport 986 -j ACCEPT
-A OUTPUT -o lo -j ACCEPT
-A OUTPUT -j REJECT
COMMIT`;
  for (const [program, rules] of Object.entries({
    iptables: { nft, iptables: '' },
    'iptables-legacy': { nft: ours, iptables },
  })) {
    const lines = report({ outcome: 'ETIMEDOUT', rules }).split('\n');
    t.is(lines.length, 1);
    t.true(lines[0]!.includes(`run "${program} -I OUTPUT -d 198.18.0.15 -p tcp --dport 986 -j ACCEPT"`), lines[0]);
  }
});

test('containers are in order if their interface is accepted, but not if only their DNS is', (t) => {
  const withRule = (rule: string) => ({
    nft: `${ours}table inet filter {\n${chain('input', closed('input'), rule)}}\n`,
    iptables: '',
  });
  t.regex(report({ rules: withRule(`iifname "docker0" ${counter} accept`) }), /^ok/);
  t.regex(report({ rules: withRule('iifname "docker0" udp dport 53 accept') }), /^warning: containers behind docker0/);
});

test('the commands of virtual take no abbreviation from version', async (t) => {
  t.regex((await execute(process.execPath, [rollcallBin, 'v'])).stdout, /^rollcall version/);
});
