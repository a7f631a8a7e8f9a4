// The faults of the join simulator, and what its operator does meanwhile. Each is chosen at any moment, whatever
// is in progress. The operator keeps to the manual only in this: it replaces one core node at a time.

import { createPublicKey } from 'node:crypto';
import { digestsIn, keyDigest } from '../../../access/trust/authority.ts';
import type { Random } from '../../../common/runtime/random.ts';
import { always } from '../../../common/x509/issue-certificate.ts';
import { rotationRecord, type TokenRecord } from '../../../registry/records/access/join-records.ts';
import { withLimits } from '../../harness/limited-authority.ts';
import { SimCore } from './core.ts';
import { SimHost } from './host.ts';
import { dataDir, type Machine, type World } from './machine.ts';
import type { Site, Token } from './site.ts';

const hourMs = 3_600_000;
const dayMs = 24 * hourMs;

export interface Scene {
  readonly world: World;
  readonly site: Site;
  /** A healthy cluster of one core node. */
  readonly far: Site | undefined;
  /** Pairs of labels. */
  readonly cuts: Set<string>;
  /** The tokens with which `site` reads `far`, and the other way round. */
  readonly links: Map<Site, Token>;
  /** What undoes the faults that are in force. */
  readonly repairs: Set<() => void>;
}

type Action = (scene: Scene, pick: <T>(items: readonly T[]) => T) => unknown;

const rights: readonly Partial<TokenRecord>[] = [
  {},
  { services: ['web'] },
  { services: ['web', 'db'], kv: true },
  { services: ['billing-*'] },
];

export function newHostToken({ site, world: { random } }: Scene): Promise<Token> {
  const nowMs = site.station.process!.wallMs();
  const limits = [
    {},
    {},
    { usesMax: 1 },
    { expiresMs: nowMs + 30_000 },
    { forgetAfterMs: 20_000 },
    { forgetAfterMs: 20_000 },
  ];
  return site.createToken({ ...rights[random.below(rights.length)], ...limits[random.below(limits.length)] });
}

export function addHost(
  { site, world }: Scene,
  settings: Partial<Pick<SimHost, 'node' | 'token' | 'isBeyondBalancer'>>,
): SimHost {
  const label = `host-${site.hosts.length + 1}`;
  const host = new SimHost(world, label, {
    node: label,
    token: undefined,
    isBeyondBalancer: world.random.below(5) === 0,
    ...settings,
  });
  site.hosts.push(host);
  return host;
}

/** Undoes a fault after a while, or when all faults end. */
function forAWhile({ repairs, world }: Scene, title: string, repair: () => void): void {
  world.journal.note(`FAULT ${title}`);
  const once = (): void => {
    if (!repairs.delete(once)) return;
    world.journal.note(`OVER ${title}`);
    repair();
  };
  repairs.add(once);
  world.timeline.after(2_000 + world.random.below(world.random.below(3) === 0 ? 200_000 : 40_000), once);
}

function machines({ site }: Scene): Machine[] {
  return [...members(site), ...members(site), ...site.hosts];
}

export function members(site: Site): SimCore[] {
  return site.cores.filter((core) => !site.truth.retired.has(core));
}

function hostTokens({ tokens }: Site): Token[] {
  return tokens.filter(({ terms }) => terms.kind === 'host' && terms.isReader !== true);
}

/** Stops a host, changes it, and starts it again. */
function change(scene: Scene, host: SimHost, title: string, edit: () => void): void {
  scene.world.journal.note(`OPERATOR ${host.label} ${title}`);
  host.stop({ reboots: scene.world.random.below(2) === 0 });
  edit();
  host.start();
}

/** `key.pem` is written after the state, and may be older. */
function keyOnDisk({ files }: SimHost): string | undefined {
  const key = JSON.parse(files.get(`${dataDir}/tls/machine.json`) ?? '{}').key ?? files.get(`${dataDir}/tls/key.pem`);
  return key && keyDigest(createPublicKey(key));
}

function copyOf(scene: Scene, original: SimHost, token: Token | undefined): SimHost {
  const copy = addHost(scene, { token, isBeyondBalancer: original.isBeyondBalancer });
  scene.world.journal.note(`FAULT ${copy.label} is a copy of ${original.label}, with token ${token?.id}`);
  copy.files = new Map(original.files);
  copy.copiedKey = keyOnDisk(original);
  return copy;
}

/** Whether the cluster has three voters with their data, and no command is in progress. */
function isCalm(site: Site): boolean {
  const membership = site.leader?.node?.membership;
  const isVoter = (core: SimCore) =>
    core.hasData && membership?.members.some(({ name, isLearner }) => name === core.settings.name && !isLearner);
  return site.busy === 0 && !site.isReplacing && membership?.members.length === 3 && members(site).every(isVoter);
}

const actions: Readonly<Record<string, readonly [weight: number, Action]>> = {
  off: [
    5,
    (scene, pick) => {
      const machine = pick(machines(scene));
      if (!machine.isEnabled) return;
      machine.stop({ isPowerLoss: pick([true, false]) });
      forAWhile(scene, `${machine.label} is off`, () => machines(scene).includes(machine) && machine.start());
    },
  ],
  longAbsence: [
    1,
    (scene, pick) => {
      const machine = pick(machines(scene));
      if (!machine.isEnabled) return undefined;
      machine.stop();
      scene.world.journal.note(`FAULT ${machine.label} is off until the end`);
      scene.repairs.add(() => machines(scene).includes(machine) && machine.start());
      return scene.site.rotate();
    },
  ],
  leaves: [
    2,
    (scene, pick) => {
      const host = pick(scene.site.hosts);
      void host.leave();
      forAWhile(scene, `${host.label} leaves`, () => host.start());
    },
  ],
  frozen: [
    2,
    (scene, pick) => {
      const { label, process } = pick(machines(scene));
      if (process === undefined || process.isPaused) return;
      process.pause();
      forAWhile(scene, `${label} is frozen`, () => process.resume());
    },
  ],
  diesBetweenWrites: [
    5,
    (scene, pick) => {
      pick([...machines(scene), scene.site.leader ?? scene.site.cores[0]!]).writesLeft = pick([1, 1, 2, 2, 3, 4, 6, 9]);
    },
  ],
  cut: [
    3,
    (scene, pick) => {
      const one = pick(machines(scene));
      const others = pick([[pick(members(scene.site))], members(scene.site)]).filter((other) => other !== one);
      const pairs = others.map(({ label }) => [one.label, label].sort().join());
      for (const pair of pairs) scene.cuts.add(pair);
      forAWhile(scene, `cut ${pairs.join(' ')}`, () => pairs.map((pair) => scene.cuts.delete(pair)));
    },
  ],
  fullDisk: [
    3,
    (scene, pick) => {
      const machine = pick([...machines(scene), ...scene.site.hosts]);
      machine.isDiskFull = true;
      scene.world.journal.note(`FAULT the disk of ${machine.label} is full`);
      if (machine instanceof SimCore || pick([true, false]))
        forAWhile(scene, `disk of ${machine.label}`, () => (machine.isDiskFull = false));
    },
  ],
  wrongClock: [
    3,
    (scene, pick) => {
      const machine = pick(machines(scene));
      machine.clockErrorMs = pick([1, -1]) * pick([3 * hourMs, dayMs, 80 * dayMs, 4_000 * dayMs]);
      forAWhile(
        scene,
        `clock of ${machine.label}: ${machine.clockErrorMs / hourMs} h`,
        () => (machine.clockErrorMs = 0),
      );
    },
  ],
  longTime: [
    1,
    ({ world }, pick) => {
      world.skippedMs += pick([70, 100, 4_000]) * dayMs;
      world.journal.note(`FAULT the date is ${world.skippedMs / dayMs} days later`);
    },
  ],
  filesOfOldRelease: [
    1,
    (scene, pick) => {
      const [host, keys] = [pick(scene.site.hosts), scene.site.leader?.identity?.state.keys ?? {}];
      const path = `${dataDir}/tls/machine.json`;
      const { key, next, reported, clusterId, ...state } = JSON.parse(host.files.get(path) ?? '{}');
      const signerKey = keys[state.signer];
      if (
        signerKey === undefined ||
        digestsIn(state.trusted).length > 1 ||
        next ||
        key !== host.files.get(`${dataDir}/tls/key.pem`)
      )
        return;
      const limits = pick([
        { fromMs: 0, toMs: dayMs },
        { ...always, pathLength: 0 },
      ]);
      const trusted = withLimits(state.trusted, signerKey, limits);
      change(scene, host, 'has the CA of 0.3.0', () =>
        host.files.set(path, JSON.stringify({ ...state, clusterId, trusted })),
      );
    },
  ],
  clone: [
    3,
    (scene, pick) => {
      const original = pick(scene.site.hosts);
      if (pick([true, false]) && original.isEnabled) {
        void original.leave();
        forAWhile(scene, `${original.label} is off for an image`, () => original.start());
      }
      for (let count = pick([1, 2]); count > 0; count--) {
        const copy = copyOf(
          scene,
          original,
          pick([original.token, original.token, pick(hostTokens(scene.site)), undefined]),
        );
        const ownName = copy.node;
        if (pick([true, false, false])) {
          // It boots with the name in its image, and gets its own a little later.
          copy.node = original.node;
          scene.world.timeline.after(pick([4_000, 30_000]), () => {
            if (copy.isEnabled) change(scene, copy, `is called ${ownName}`, () => (copy.node = ownName));
          });
        }
        scene.world.timeline.after(1_000, () => copy.start());
      }
    },
  ],
  stolen: [
    3,
    async (scene, pick) => {
      const host = pick(scene.site.hosts);
      const { node } = host;
      change(scene, host, 'is stolen', () => {
        host.isThief = true;
        if (pick([true, false])) Object.assign(host, { node: `${host.label}-spare`, wasRenamed: true });
      });
      await scene.site.station.process!.sleep(pick([1_000, 8_000, 20_000]));
      await scene.site.forget(node);
      if (host.token !== undefined && pick([true, false])) await scene.site.revoke(host.token);
    },
  ],
  renamed: [
    2,
    (scene, pick) => {
      const host = pick(scene.site.hosts);
      const node = `${host.label}.r${Math.round(scene.world.timeline.nowMs)}`;
      change(scene, host, `is renamed to ${node}`, () => Object.assign(host, { node, wasRenamed: true }));
    },
  ],
  wiped: [
    2,
    (scene, pick) => {
      const host = pick(scene.site.hosts);
      const kept = pick([[], [`${dataDir}/tls/key.pem`]]);
      change(scene, host, `is wiped but for [${kept}]`, () => {
        host.files = new Map([...host.files].filter(([path]) => kept.includes(path)));
        host.token = pick([host.token, pick(hostTokens(scene.site))]) ?? pick(hostTokens(scene.site));
      });
    },
  ],
  namesake: [
    2,
    (scene, pick) => {
      const { node } = pick(scene.site.hosts);
      addHost(scene, { node: pick([node, node.toUpperCase()]), token: pick(hostTokens(scene.site)) }).start();
    },
  ],
  newHost: [2, async (scene) => addHost(scene, { token: await newHostToken(scene) }).start()],
  newToken: [
    4,
    async (scene, pick) => {
      const [host, token] = [
        pick(scene.site.hosts),
        pick([true, true, false]) ? await newHostToken(scene) : pick(hostTokens(scene.site)),
      ];
      change(scene, host, `gets the token ${token.id}`, () => (host.token = token));
    },
  ],
  forget: [3, ({ site }, pick) => site.forget(pick(site.hosts).node)],
  grant: [2, ({ site }, pick) => site.grant(pick(site.hosts).node)],
  revoke: [
    1,
    ({ links, site }, pick) =>
      site.revoke(pick([...hostTokens(site), ...[...links.values()].filter((token) => site.tokens.includes(token))])),
  ],
  rotate: [6, ({ far, site }, pick) => pick([site, site, site, far ?? site]).rotate()],
  replaceCore: [
    3,
    async (scene, pick) => {
      const { site } = scene;
      if (!isCalm(site)) return;
      const old = pick(members(site));
      await site.replace(old, pick(['in place', 'elsewhere']));
    },
  ],
  backUp: [
    2,
    ({ site }) =>
      site.leader !== undefined && site.truth.authority !== undefined && site.backup === undefined
        ? site.saveBackup()
        : undefined,
  ],
  restore: [
    2,
    ({ site }) => {
      const isSaved =
        site.leader?.identity?.state.authority.serial === site.truth.authority?.serial &&
        site.leader?.identity?.signer.index === 0;
      const mayBeCopied = isSaved && site.truth.authority!.trusted === 1 && !site.truth.rows.has(rotationRecord.key());
      return site.backup !== undefined && isCalm(site) && mayBeCopied ? site.restore() : undefined;
    },
  ],
};

/** A run leaves about half of them out, so that the others meet more often. */
export function chooseActions(random: Random): Action[] {
  const chosen = Object.values(actions).filter(() => random.below(2) === 0);
  return [...chosen, actions.off!].flatMap(([weight, action]) => Array.from({ length: weight }, () => action));
}
