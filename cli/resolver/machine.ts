// What is known about the resolver of a machine, and what can be chosen for it.

import type { Files } from './parts.ts';

export interface Machine {
  readonly hasSystemd: boolean;
  readonly isDebian: boolean;
  /** Units, by their whole names. */
  readonly active: readonly string[];
  readonly enabled: readonly string[];
  readonly resolvConf: string;
  /** The target of /etc/resolv.conf, if it is a link. */
  readonly linkTarget: string | undefined;
  /** /etc/resolv.conf is immutable, or a mount point. */
  readonly isLocked: boolean;
  readonly nsswitch: string;
  /** Absent if it does not run, or cannot be asked. */
  readonly resolved: Resolved | undefined;
  /** Present if it runs and may write /etc/resolv.conf. `resolvConf` is what it would write. */
  readonly networkManager: { readonly mode: string; readonly resolvConf: string } | undefined;
  /** A running program that writes /etc/resolv.conf, and for which we have no hook. */
  readonly otherWriter: string | undefined;
  /** The addresses at which port 53 is in use. `*` stands for all. */
  readonly port53: readonly string[];
  /** The path of the program. */
  readonly dnsmasq: string | undefined;
  /** The text of the operator's files for the unit dnsmasq. */
  readonly dnsmasqSettings: string;
  /** Why the unit dnsmasq would not start again. */
  readonly dnsmasqFault: string | undefined;
  /** A kubelet gives /etc/resolv.conf to its pods. */
  readonly hasKubelet: boolean;
  readonly enforcesSelinux: boolean;
  readonly files: Files;
}

/** The settings of a running systemd-resolved. Servers are written as in resolved.conf. */
export interface Resolved {
  readonly version: number;
  /** The global servers, and those of all links. */
  readonly servers: readonly string[];
  readonly fallback: readonly string[];
  readonly usesDnssec: boolean;
  readonly usesTls: boolean;
}

export interface Choice {
  /** The program that forwards, for people. */
  readonly resolver: string;
  readonly files: Files;
  /** Each names programs that this set-up serves badly, or what else it changes. */
  readonly warnings: readonly string[];
  /** Where programs reach the forwarding program, if /etc/resolv.conf lists it. */
  readonly server: string | undefined;
}

/** Why a machine cannot be set up safely, and what its operator can do. */
export interface Refusal {
  readonly refusal: string;
}
