// Takes out of a record the fields that its declaration calls secret. Everything that shows stored records to
// a client reads them through this, whatever rights the client has. Pure.

import { objectIn } from '../../common/runtime/json-in.ts';
import { kindOf } from './record-kinds.ts';

/** The same buffer if it has no secret. With a `placeholder`, the fields stay, and have that as their value. */
export function withoutSecrets(key: Buffer, value: Buffer, placeholder?: string): Buffer {
  const secrets = value.length === 0 ? [] : (kindOf(key.toString())?.secrets ?? []);
  if (secrets.length === 0) return value;
  const fields = objectIn(value);
  // Nobody knows where a damaged value has its secret.
  const unreadable = Buffer.from(placeholder ?? '');
  if (fields === undefined) return unreadable;
  const hidden = secrets.filter((name) => fields[name]).map((name) => [name, placeholder]);
  try {
    return hidden.length === 0 ? value : Buffer.from(JSON.stringify({ ...fields, ...Object.fromEntries(hidden) }));
  } catch {
    // It is nested too deeply to be written again.
    return unreadable;
  }
}
