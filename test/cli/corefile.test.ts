import test from 'ava';
import { importsCustomServers, withForwarding, withoutForwarding, zonesIn } from '../../cli/coredns/corefile.ts';

const corefile = '.:53 {\n    kubernetes cluster.local {\n        pods insecure\n    }\n    cache 30\n}\n';
const ours = { service: 'rollcall/rollcall-dns', domains: ['rollcall.internal'], address: '10.96.0.53' };

test('a block in a Corefile is updated in its place, and removed without a trace', (t) => {
  const later = 'example.org {\n    whoami\n}\n';
  const text = withForwarding(corefile, ours) + later;
  t.is(withForwarding(text, ours), text);
  t.is(withForwarding(text, { ...ours, address: 'fd00::53' }), text.replace('10.96.0.53', 'fd00::53'));
  t.is(withoutForwarding(text, ours.service), corefile + later);
  t.is(withoutForwarding(text, 'rollcall/rollcall'), text);
});

test('a Corefile may lack its last line break, but not one of the marks', (t) => {
  t.is(withForwarding(corefile.trim(), ours), withForwarding(corefile, ours));
  t.is(withoutForwarding(corefile.trim(), ours.service), corefile.trim());
  t.is(withoutForwarding(withForwarding(corefile, ours).trim(), ours.service), corefile);
  const cut = withForwarding(corefile, ours).replace(/# END.*/, '');
  t.throws(() => withForwarding(cut, ours), { message: /are not a pair/ });
});

test('the zones of a Corefile are those of its server blocks on port 53', (t) => {
  const text = `${corefile}# a.example {\ndns://B.example.:53, c.example d.example:5353 {\n    forward e.example ::1\n}\n`;
  t.deepEqual(zonesIn(text), ['.', 'b.example', 'c.example']);
});

test('the Corefiles of k3s and AKS import the blocks of another ConfigMap', (t) => {
  t.true(importsCustomServers(`${corefile}import /etc/coredns/custom/*.server\n`));
  t.true(importsCustomServers(`${corefile}import custom/*.server`));
  t.false(importsCustomServers(`${corefile}# import custom/*.server\n`));
});
