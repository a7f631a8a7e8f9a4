// The rows of Consul's catalog and health endpoints, as far as the bridge reads them.

import { processOf } from '../../registry/records/drains/drained-instances.ts';
import type { CheckStatus } from '../../registry/records/instances/instance.ts';

type Meta = Readonly<Record<string, string>> | null;

export interface ConsulNode {
  readonly ID?: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter?: string;
  readonly TaggedAddresses?: Meta;
  readonly Meta?: Meta;
}

export interface ConsulCheck {
  readonly Node: string;
  readonly CheckID: string;
  readonly Name?: string;
  readonly Status: string;
  readonly Notes?: string;
  readonly Output?: string;
  readonly Type?: string;
  /** Both are empty for a check of the node. */
  readonly ServiceID: string;
  readonly ServiceName: string;
  readonly ModifyIndex: number;
}

export interface ConsulService {
  readonly ID: string;
  readonly Service: string;
  readonly Address?: string;
  readonly Port?: number;
  readonly Ports?: readonly { readonly Name: string; readonly Port: number; readonly Default?: boolean }[] | null;
  readonly Tags?: readonly string[] | null;
  readonly Meta?: Meta;
  readonly Weights?: { readonly Passing: number; readonly Warning: number } | null;
  readonly TaggedAddresses?: Readonly<Record<string, { readonly Address: string; readonly Port: number }>> | null;
}

/** A row of `health/service`. */
export interface ConsulEntry {
  readonly Node: ConsulNode;
  readonly Service: ConsulService;
  readonly Checks: readonly ConsulCheck[];
}

/** Consul stores any text as a status. Its DNS leaves out only `critical`, and `?passing` all others too. */
export function statusOf({ Status }: Pick<ConsulCheck, 'Status'>): CheckStatus {
  return Status === 'passing' || Status === 'critical' ? Status : 'warning';
}

export function healthOf({ Checks }: ConsulEntry): CheckStatus {
  const statuses = Checks.map(statusOf);
  return statuses.includes('critical') ? 'critical' : statuses.includes('warning') ? 'warning' : 'passing';
}

export function processOfEntry({ Node, Service }: ConsulEntry): string {
  return processOf({ node: Node.Node, id: Service.ID });
}

/** Throws unless the answer is a list. */
export function rowsOf<Row>(value: unknown): readonly Row[] {
  if (!Array.isArray(value)) throw new Error('the answer is not a list');
  return value as Row[];
}
