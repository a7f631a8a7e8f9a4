// Faults that joining has had, as changes of the product. As a hook of the module loader, this file puts
// back the one that OLD_FAULT names:
//
//     OLD_FAULT=removal-by-name node --import ./test/simulation/join/old-faults.ts test/simulation/simulate.ts --join

import { register } from 'node:module';
import { isMainThread } from 'node:worker_threads';
import { type Edit, editing } from '../../harness/edited-modules.ts';

interface OldFault {
  /** The rule that the simulator must report, and the seed at which a search for it begins. */
  readonly rule: RegExp;
  readonly seed: number;
  readonly edits: readonly Edit[];
}

const admitHost = 'access/identity/admit-host';
const moveHost = 'access/identity/move-host';

export const oldFaults: Readonly<Record<string, OldFault>> = {
  'keys-need-a-leader': {
    rule: /rule 1: there is no leader/,
    seed: 17,
    edits: [['server/join/entrance', 'alone !== undefined', 'false']],
  },
  'ca-keeps-its-dates': {
    rule: /rule 1/,
    seed: 10,
    edits: [['access/trust/authority', 'startMs > always.fromMs || endMs < always.toMs || ', '']],
  },
  'ca-keeps-its-path-length': {
    rule: /rule 1/,
    seed: 8,
    edits: [
      ['access/trust/authority', ' || pathLengthOf(parsed) !== undefined', ''],
      ['access/trust/join-client', 'isUnverified(error) ?', 'false ?'],
      ['access/trust/authority', 'lineage.slice(0, start + 1)', 'lineage.slice(start, start + 1)'],
      ['test/simulation/join/faults', 'signerKey === undefined', 'true'],
    ],
  },
  'host-trusts-only-its-copy': {
    rule: /rule 1/,
    seed: 18,
    edits: [['access/trust/join-client', 'isUnverified(error) ?', 'false ?']],
  },
  'unsaved-certificate-is-dropped': {
    rule: /rule [15]/,
    seed: 13,
    edits: [
      [
        'access/trust/machine-files',
        'this.#disk.use(files);',
        "if (this.#kind === 'core' || this.#saved.size === 0) this.#disk.use(files);",
      ],
      [
        'access/trust/machine-files',
        'this.#saved.set(path, text);',
        'this.#saved.set(path, text), this.#disk.use(this.#wanted);',
      ],
    ],
  },
  'issued-counts-as-used': {
    rule: /rule 5/,
    seed: 2,
    edits: [
      [admitHost, 'renew({ request }: HostCase', 'renew({ request, signer }: HostCase'],
      [admitHost, 'request.uses ?? host.signer', 'signer'],
    ],
  },
  'evicted-learner-gives-up': {
    rule: /rule 1: .* does not vote/,
    seed: 9,
    edits: [['server/join/core-entry', 'state.place !== undefined', 'false']],
  },
  'commands-miss-the-balancer': {
    rule: /commands fail/,
    seed: 2,
    edits: [['access/join/host-identity', 'state.detour ?? state.endpoints', 'state.endpoints']],
  },
  'removal-leaves-instances': {
    rule: /rule 2: .* stays|rule 6: \/rollcall\/services\/.* is left/,
    seed: 4,
    edits: [['access/join/end-access', 'leftBehind(node, services, cause)', '[]']],
  },
  'connections-outlive-a-removal': {
    rule: /rule 2: .* was removed, but/,
    seed: 7,
    edits: [['server/join/host-connections', 'socket.destroy();', ';']],
  },
  'used-token-readmits': {
    rule: /rule 2: a token that was used up/,
    seed: 540,
    edits: [
      ['access/identity/judge-token', 'use !== shared)', 'use !== shared && use[kind] !== key.slice(0, keyChars))'],
      [admitHost, ' || wasRemoved', ''],
    ],
  },
  'removal-by-name': {
    rule: /rule 2: .* stays as/,
    seed: 4,
    edits: [['access/identity/removal', 'holders.length > 0 ? holders : former', 'holders']],
  },
  'removed-key-returns': {
    rule: /rule 2: (the key of|.* stays as)/,
    seed: 1_026,
    edits: [[admitHost, 'uses !== undefined || wasRemoved', 'false']],
  },
  'removed-host-knocks': {
    rule: /keeps knocking/,
    seed: 5,
    edits: [['access/join/host-upkeep', 'this.#giveUp();', ';']],
  },
  'case-makes-another-name': {
    rule: /rule 3: .* beside/,
    seed: 5,
    edits: [['access/identity/known-records', ': dnsLabel(node)', ': node']],
  },
  'clone-takes-the-identity': {
    rule: /rule 1 or 3/,
    seed: 3,
    edits: [
      [moveHost, '!isReturn && isValid(token)', 'false'],
      [moveHost, "earlier === 'copy'", 'formerNode === undefined'],
    ],
  },
  'copy-renames-its-original': {
    rule: /rule 3: a copy has evicted/,
    seed: 1,
    edits: [
      [moveHost, 'isSameMachine && hasTwin(facts)', 'false'],
      ['access/identity/host-machine', ' && !state.mayBeCopy })', ' })'],
    ],
  },
  'raw-service-names': {
    rule: /rule 4: .* has billing-/,
    seed: 3,
    edits: [['access/trust/join-records', 'label = labelOfService(service)', 'label = service']],
  },
  'known-key-skips-the-token': {
    rule: /rule 4: the token/,
    seed: 2,
    edits: [[admitHost, 'tokenIdOf(secret) !== host.tokenId', 'false']],
  },
  'records-stay-for-ever': {
    rule: /rule 6/,
    seed: 3,
    edits: [['access/identity/upkeep', 'forgetAfterMs !== undefined &&', 'false &&']],
  },
};

export const load = editing(() => oldFaults[process.env.OLD_FAULT!]!.edits);

if (isMainThread && process.env.OLD_FAULT !== undefined) register(import.meta.url);
