// What a host's data directory says about the machine on which it was used last. It tells a machine that was
// renamed from a copy of its disk, whether it has joined or not. Pure.
//
// Worked example: the file has the MAC address A and the address 10.0.0.4. The directory starts on a machine with
// the MAC address B at 10.0.0.6 -> it is a copy, and 10.0.0.4 is an address of its original from then on.

import { isIP } from 'node:net';
import * as v from 'valibot';
import * as field from '../../common/records/fields.ts';

export const machineFile = 'node.json';
/** For images that are made from the machines of other images, the latest count. */
const originalsMax = 256;

export const savedMachineSchema = v.object({
  /** Absent after `node reset`, like `home`. */
  node: field.optionalString,
  /** The `DataHome.id`. */
  home: field.optionalString,
  macs: field.list(v.string()),
  /** Its addresses and its host name, as `addressName` has them. */
  addresses: field.list(v.string()),
  /** Those of the machines of which it is a copy. */
  originals: field.list(v.string()),
});
export type SavedMachine = field.Value<typeof savedMachineSchema>;

/** Within one boot, a container may get another MAC address. After a reboot, a copy of a disk has the same inode. */
export function isSameMachine({ home, macs }: SavedMachine, now: Pick<SavedMachine, 'home' | 'macs'>): boolean {
  if (home === undefined || now.home === undefined) return false;
  const inodeOf = (id: string): string => id.slice(id.lastIndexOf(':'));
  const isSameHardware = macs.length + now.macs.length === 0 || macs.some((mac) => now.macs.includes(mac));
  return home === now.home || (inodeOf(home) === inodeOf(now.home) && isSameHardware);
}

/** The `originals` of a copy of this machine. */
export function originalsOfCopy({ addresses, originals }: Pick<SavedMachine, 'addresses' | 'originals'>): string[] {
  return [...new Set([...originals, ...addresses])].slice(-originalsMax);
}

/** An IP address, or the first label of a host name. */
export function addressName(address: string): string {
  return (isIP(address) === 0 ? address.split('.')[0]! : address).toLowerCase();
}
