// The single description of a setting. Flags, environment variables, configuration file, --help,
// sample files and documentation are all based on it. This file defines only the types;
// option-value.ts parses values, load-options.ts applies sources and precedence.
//
//   const options = defineOptions({
//     'lease-ttl': { kind: 'duration', default: '15s', section: 'Registration', help: 'TTL of the agent lease' },
//   });
//   type Values = OptionValues<typeof options>;   // { readonly leaseTtl: number }   (milliseconds)

import type { DurationUnit } from '../runtime/units.ts';
import type { HostPort } from './host-port.ts';

interface OptionBase {
  /**
   * One line without a full stop, starting in lower case; names the unit of the value if it is not
   * obvious.
   */
  readonly help: string;
  /** Heading in --help and in the generated samples. */
  readonly section: string;
  /** The placeholder for the value in --help: `--name NAME`. The default depends on the kind. */
  readonly placeholder?: string;
  /** The default shown in --help if it depends on other settings: `<name>.rollcall`. */
  readonly defaultText?: string;
  /** An empty value of the flag is an error, because it most likely comes from a variable that is not set. */
  readonly refusesEmpty?: boolean;
  /** The flag may be the last argument, or be followed by another flag. Its value is then empty. */
  readonly isValueOptional?: boolean;
  /** A single letter for the flag: `w` for `-w`. */
  readonly short?: string;
  /**
   * Other flag names with the same meaning (`experimental-…` of older etcd); hidden from --help.
   */
  readonly aliases?: readonly string[];
  /**
   * Full names of further environment variables, which the prefixed ones override:
   * `ROLLCALL_ENDPOINTS`.
   */
  readonly env?: readonly string[];
  /**
   * Further keys in the configuration file, with dots for nesting:
   * `client-transport-security.cert-file`.
   */
  readonly fileKeys?: readonly string[];
  /** Accepted, but not listed in --help and the samples. */
  readonly hidden?: boolean;
  /** Available only as a flag, not as an environment variable or file key. */
  readonly flagOnly?: boolean;
  /** The effect of a value other than the default. Absent: it works. */
  readonly status?: 'works' | 'ignored' | 'refused';
  /**
   * For `ignored` and `refused`: the reason, or what to do instead. Follows a colon in the message.
   */
  readonly because?: string;
}

interface StringOption extends OptionBase {
  readonly kind: 'string';
  readonly default: string | undefined;
}

interface BooleanOption extends OptionBase {
  readonly kind: 'boolean';
  readonly default: boolean;
}

interface IntegerOption extends OptionBase {
  readonly kind: 'integer';
  readonly default: number | undefined;
  readonly min?: number;
  readonly max?: number;
}

interface DurationOption extends OptionBase {
  readonly kind: 'duration';
  /** As a user writes it: `15s`. */
  readonly default: string | undefined;
  /**
   * The unit of a number without one (`ms` for etcd's --election-timeout). Absent: such numbers are
   * refused, except 0.
   */
  readonly bare?: DurationUnit;
  /**
   * The same for the configuration file, where etcd gives some durations in nanoseconds. Defaults
   * to `bare`.
   */
  readonly fileBare?: DurationUnit;
  readonly minMs?: number;
  readonly maxMs?: number;
}

interface SizeOption extends OptionBase {
  readonly kind: 'size';
  /** As a user writes it: `64MiB`. A number without a unit means bytes. */
  readonly default: string | undefined;
  /** Limits in bytes. */
  readonly min?: number;
  readonly max?: number;
}

interface EnumOption extends OptionBase {
  readonly kind: 'enum';
  readonly values: readonly string[];
  readonly default: string | undefined;
}

interface ListOption extends OptionBase {
  /**
   * Comma-separated. `list`: any words. `url-list`: URLs of the form scheme://host:port without a
   * path, as etcd requires for its listen and advertise URLs. `endpoint-list`: the same, or
   * host:port.
   */
  readonly kind: 'list' | 'url-list' | 'endpoint-list';
  /** Comma-separated, as a user writes it; '' is the empty list. */
  readonly default: string | undefined;
  /** The flag may be repeated, and its values are combined; otherwise the last one wins. */
  readonly repeatable?: boolean;
}

interface AddressOption extends OptionBase {
  /** An address to listen on: `port` (on 127.0.0.1), `host:port`, `[::1]:port` or `:port`. */
  readonly kind: 'address';
  readonly default: string | undefined;
}

interface AddressListOption extends OptionBase {
  /** One or more such addresses, separated by commas. */
  readonly kind: 'address-list';
  readonly default: string;
}

export type Option =
  | StringOption
  | BooleanOption
  | IntegerOption
  | DurationOption
  | SizeOption
  | EnumOption
  | ListOption
  | AddressOption
  | AddressListOption;

/** Options by flag name, without leading dashes. --help has the same order. */
export type OptionTable = Readonly<Record<string, Option>>;

/** The typed value of an option. Durations are in milliseconds, sizes in bytes. */
export type OptionValue = string | boolean | number | HostPort | readonly HostPort[] | readonly string[];

type PresentValue<O extends Option> = O extends EnumOption
  ? O['values'][number]
  : O extends StringOption
    ? string
    : O extends BooleanOption
      ? boolean
      : O extends AddressOption
        ? HostPort
        : O extends AddressListOption
          ? readonly HostPort[]
          : O extends ListOption
            ? readonly string[]
            : number;

type ValueOf<O extends Option> = O['default'] extends undefined ? PresentValue<O> | undefined : PresentValue<O>;

export type CamelCase<Name extends string> = Name extends `${infer Head}-${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Name;

/**
 * The typed values of a table: `lease-ttl` becomes `leaseTtl`. A default of undefined makes the
 * value optional.
 */
export type OptionValues<T extends OptionTable> = {
  readonly [Name in keyof T & string as CamelCase<Name>]: ValueOf<T[Name]>;
};

/** Keeps a table's literal types. Flag names consist of lower-case words joined by dashes. */
export function defineOptions<const T extends OptionTable>(table: T): T {
  return table;
}

/** `lease-ttl` -> `leaseTtl`, the property name of the value. */
export function propertyName(name: string): string {
  return name.replace(/-([a-z0-9])/g, (_, letter: string) => letter.toUpperCase());
}
