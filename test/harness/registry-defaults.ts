import { defaultValues } from '../../common/config/load-options.ts';
import { registryOptions } from '../../registry/catalog/registry-options.ts';

/** With the whole registry in memory, however large it is. */
export const registryDefaults = { ...defaultValues(registryOptions), follow: 'all' } as const;
