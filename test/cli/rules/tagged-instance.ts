// An available instance of the service `web`, named after its tags.

import type { Instance } from '../../../registry/records/instances/instance.ts';
import { parseInstanceValue } from '../../../registry/records/instances/instance-value.ts';

export function tagged(...tags: string[]): Instance {
  const value = JSON.stringify({ address: '127.0.0.1', port: 80, tags });
  const parsed = parseInstanceValue(value, { service: 'web', id: tags.join('-') });
  if ('problem' in parsed) throw new Error(parsed.problem);
  return parsed.instance;
}
