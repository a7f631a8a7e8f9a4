// `service register`: registers one instance with a lease and keeps it alive until it receives a
// signal. With --lease, it registers the instance with a lease that another program keeps alive,
// and exits.

import {
  addressDecided,
  chosenAddress,
  followHostAddress,
  type HostAddress,
} from '../../common/client/host-address.ts';
import { createLeaseKeeper, type LeaseKeeper } from '../../common/client/lease-keeper.ts';
import type { OptionValues } from '../../common/config/option.ts';
import { hostNetwork } from '../../common/host/host-network.ts';
import { silentLogger } from '../../common/log.ts';
import { messageOf } from '../../common/runtime/error-text.ts';
import { randomMark } from '../../common/runtime/random.ts';
import { Task } from '../../common/runtime/tasks/task.ts';
import { isApiError } from '../../common/wire/api/errors.ts';
import { DeleteRangeRequest, PutRequest } from '../../common/wire/api/generated/messages.ts';
import { leaseTtl } from '../../registry/catalog/registry-options.ts';
import { formatInstance, type Instance, placeText } from '../../registry/records/instances/instance.ts';
import { registrationProblem } from '../../registry/records/instances/instance-value.ts';
import { locality } from '../../registry/records/instances/locality.ts';
import { storedProtocol } from '../../registry/records/instances/named-ports.ts';
import { instanceSlot } from '../../registry/records/layouts/instance-slot.ts';
import { instanceKey } from '../../registry/records/layouts/key-layout.ts';
import { announceLease, sayGoodbye } from '../../registry/records/leases/lease-record.ts';
import { dnsLabel, labelProblem } from '../../registry/records/names/dns-label.ts';
import { ownNodeName } from '../../registry/records/names/node-name.ts';
import { checkedZone } from '../../registry/sites/site-options.ts';
import { ExitError, exitCodes, orExit } from '../exit-error.ts';
import { hex16, parseInt64 } from '../format/go-number.ts';
import { serviceNameOf, usageError } from '../service-arguments.ts';
import type { Session } from '../session.ts';
import { defineVerb, flag, listFlag, textFlag } from '../verb.ts';

const section = 'Flags';

const registerOptions = {
  port: {
    kind: 'integer',
    default: undefined,
    min: 1,
    max: 65535,
    section,
    help: 'port of the instance, if it listens on one',
  },
  id: textFlag('', 'ID', 'id of the instance (default: <node>-<service>-<port>, without a port a random one)'),
  address: textFlag('', 'ADDR', 'address of the instance (default: the one that this host uses to reach the cluster)'),
  node: textFlag('', 'NAME', 'node that it runs on (default: the host name up to its first dot)'),
  protocol: textFlag('', 'NAME', "tcp, udp, or an application protocol (default: the service's rule, or else tcp)"),
  tag: listFlag('TAG', 'tag of the instance; may be repeated'),
  meta: listFlag('NAME=VALUE', 'free-form information; may be repeated'),
  weight: { kind: 'integer', default: 1, min: 0, max: 65535, section, help: 'weight in SRV records' },
  priority: { kind: 'integer', default: 1, min: 0, max: 65535, section, help: 'priority in SRV records' },
  ttl: { ...leaseTtl, section, help: 'how long the registration stays if this process is killed' },
  'drop-expired': flag('never hold the instance when its lease expires; for services with a single writer'),
  lease: textFlag('', 'ID', 'register with this lease (hexadecimal) and exit'),
} as const;

/** Delays between attempts to put the instance again after its lease was lost. */
const putRetryMinMs = 100;
const putRetryMaxMs = 5_000;

export const serviceRegister = defineVerb({
  name: 'service register',
  usage: 'NAME [flags]',
  summary: 'registers an instance and keeps it registered until stopped',
  options: registerOptions,
  async run({ args, values, session }) {
    const instance = instanceOf(serviceNameOf(args, 'service register'), values, session);
    const problem = registrationProblem(at(values.address === '' ? '127.0.0.1' : values.address, instance));
    if (problem !== undefined) throw usageError(problem);
    const host = hostAddressOf(values.address, session);
    try {
      if (values.lease === '') return await keepRegistered(session, { instance, host }, Math.ceil(values.ttl / 1000));
      const lease = leaseOf(values.lease);
      const placed = at(await addressOf(host, session), instance);
      await orExit(putInstance(session, placed, lease));
      session.out.write(`registered ${describe(placed)} under lease ${hex16(lease)}\n`, {
        service: placed.service,
        id: placed.id,
        lease: hex16(lease),
      });
      return 0;
    } finally {
      host.close();
    }
  },
});

function leaseOf(text: string): bigint {
  try {
    return parseInt64(text, 16);
  } catch (error) {
    throw usageError(`--lease: ${(error as Error).message}, expecting ID in Hex`);
  }
}

function hostAddressOf(chosen: string, { client, clock, random }: Session): HostAddress {
  if (chosen !== '') return chosenAddress(chosen);
  return followHostAddress({ client, clock, random, network: hostNetwork, log: silentLogger, flag: '--address' });
}

/**
 * Throws ExitError if there is no address, or if the cluster, which is needed to determine it, does
 * not answer.
 */
async function addressOf(host: HostAddress, session: Session): Promise<string> {
  await addressDecided(host, session.clock, session.global.commandTimeout);
  if (host.current !== undefined) return host.current;
  throw new ExitError(exitCodes.error, noAddress(host.problem ?? 'the cluster does not answer'));
}

function noAddress(reason: string): string {
  return `no address for this instance: ${reason}; choose one with --address`;
}

/** An instance without its address, which may change. */
type Placeless = Omit<Instance, 'address' | 'slot'>;

function at(address: string, instance: Placeless): Instance {
  return { ...instance, address, slot: instanceSlot({ ...instance, address }) };
}

/** The name of a node may have dots, or be too long for an id. */
function validId(text: string): string {
  return labelProblem('id', text) === undefined ? text : dnsLabel(text);
}

function instanceOf(
  service: string,
  values: OptionValues<typeof registerOptions>,
  { clock, global, random }: Session,
): Placeless {
  const node = values.node === '' ? ownNodeName() : values.node;
  const meta = values.meta.map((pair) => {
    const equals = pair.indexOf('=');
    if (equals < 1) throw usageError(`--meta: "${pair}" is not NAME=VALUE`);
    return [pair.slice(0, equals), pair.slice(equals + 1)] as const;
  });
  return {
    service,
    node,
    id: values.id === '' ? validId(`${node}-${service}-${values.port ?? randomMark(random)}`) : values.id,
    port: values.port ?? 0,
    ...storedProtocol(values.protocol || undefined),
    tags: values.tag,
    meta: Object.fromEntries(meta),
    weight: values.weight,
    priority: values.priority,
    status: 'passing',
    since: clock.wallMs(),
    checks: [],
    ...locality({ zone: checkedZone(global.zone) }),
    ...(values.dropExpired ? { dropExpired: true } : {}),
  };
}

function describe({ service, id, address, port }: Instance): string {
  return `${service}/${id} at ${placeText({ address, port })}`;
}

async function putInstance(session: Session, instance: Instance, lease: bigint): Promise<void> {
  const value = Buffer.from(formatInstance(instance));
  await session.client.put(PutRequest.create({ key: keyOf(instance), value, lease }), session.call());
}

function keyOf({ service, slot }: Instance): Buffer {
  return Buffer.from(instanceKey(service, slot));
}

interface Kept {
  readonly instance: Placeless;
  readonly host: HostAddress;
}

/** Resolves with the exit code after a signal, once the instance is deregistered. */
async function keepRegistered(session: Session, { instance, host }: Kept, ttlSeconds: number): Promise<number> {
  const { clock, random, out } = session;
  const holder = { node: instance.node, holder: 'register' };
  let lastTrouble = '';
  /** Reports each problem once, however often the attempt is repeated. */
  const trouble = (error: unknown): void => {
    const role = isApiError(error, 'permissionDenied') ? ' (this needs the role root, or the rights of a host)' : '';
    const message = messageOf(error) + role;
    if (message !== lastTrouble) out.complain(`currently not registered: ${message}; trying again`);
    lastTrouble = message;
  };
  /** Where the instance was last registered with the current lease. */
  let known: { readonly placed: Instance; readonly lease: bigint } | undefined;
  const register = async (): Promise<void> => {
    const lease = keeper.leaseId;
    if (host.problem !== undefined) trouble(new Error(noAddress(host.problem)));
    if (lease === undefined || host.current === undefined) return;
    const placed = at(host.current, instance);
    if (known?.lease === lease && known.placed.slot === placed.slot) return;
    try {
      await putInstance(session, placed, lease);
      // The host has a new address: the old entry is deleted once the new one exists.
      if (known?.lease === lease) {
        await session.client.deleteRange(DeleteRangeRequest.create({ key: keyOf(known.placed) }), session.call());
      }
      known = { placed, lease };
      lastTrouble = '';
      out.write(`registered ${describe(placed)} under lease ${hex16(lease)} (TTL ${ttlSeconds}s)\n`, {
        service: placed.service,
        id: placed.id,
        lease: hex16(lease),
      });
    } catch (error) {
      trouble(error);
      throw error;
    }
  };
  const retry = { minMs: putRetryMinMs, maxMs: putRetryMaxMs };
  const task = new Task({ clock, random, log: silentLogger }, { name: 'register the instance', retry, run: register });
  const registerSoon = (): void => task.hurry();
  const keeper: LeaseKeeper = createLeaseKeeper(session.client, {
    clock,
    random,
    log: silentLogger,
    ttlSeconds,
    onGranted: (lease, seconds) => {
      void announceLease(session.client, lease, { ...holder, ttlSeconds: seconds, since: clock.wallMs() });
      registerSoon();
    },
    onLost: (lease, reason) => trouble(new Error(`lease ${hex16(lease)} is lost (${reason})`)),
    onTrouble: trouble,
  });
  host.onChange(registerSoon);
  await new Promise<void>((resolve) => session.onInterrupt(resolve));
  void task.stop();
  if (keeper.leaseId !== undefined) await sayGoodbye(session.client, instance.node, keeper.leaseId);
  await orExit(keeper.revoke(), undefined, 'could not deregister; the lease will expire by itself');
  if (known !== undefined) out.write(`deregistered ${instance.service}/${instance.id}\n`);
  return 0;
}
