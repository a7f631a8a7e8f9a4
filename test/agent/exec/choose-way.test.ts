import test from 'ava';
import { chooseWay, type WayEvidence } from '../../../agent/exec/choose-way.ts';

const agentWith = (usesCredentials: boolean) => async () => ({ node: 'host-a', address: '', usesCredentials });

test('the agent is used if it is named or the host is secured, and what worked directly still does', async (t) => {
  const plain: WayEvidence = {
    named: 'nothing',
    node: '',
    host: 'open',
    askAgent: async () => undefined,
    isClusterOpen: async () => false,
  };
  const cases: readonly (readonly [Partial<WayEvidence>, string])[] = [
    [{}, 'direct'],
    [{ askAgent: agentWith(false) }, 'direct'],
    [{ askAgent: agentWith(true) }, 'agent'],
    [{ askAgent: agentWith(true), node: 'host-a' }, 'agent'],
    [{ askAgent: agentWith(true), node: 'host-b' }, 'direct'],
    [{ askAgent: agentWith(true), named: 'cluster' }, 'direct'],
    [{ named: 'agent' }, 'agent'],
    [{ host: 'secured' }, 'agent'],
    [{ host: 'unsure' }, 'agent'],
    [{ host: 'unsure', isClusterOpen: async () => true }, 'direct'],
  ];
  for (const [index, [evidence, kind]] of cases.entries()) {
    t.is((await chooseWay({ ...plain, ...evidence })).kind, kind, `case ${index}`);
  }
});
