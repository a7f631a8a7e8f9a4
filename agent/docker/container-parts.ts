// The parts of a container's description that its checks use.

import * as v from 'valibot';
import type * as field from '../../common/records/fields.ts';

export const hostBindingSchema = v.object({
  /** Empty or a wildcard for all addresses of the host. */
  address: v.string(),
  port: v.number(),
});

export type HostBinding = field.Value<typeof hostBindingSchema>;

export const containerHealthSchema = v.object({
  /** `starting`, `healthy` or `unhealthy`. */
  status: v.string(),
  /** Output of the last run; may be empty. */
  output: v.string(),
});

export type ContainerHealth = field.Value<typeof containerHealthSchema>;
