// Reads auth methods and binding rules as Consul's API has them, for requests and for an import. Pure.
// All functions throw a FieldProblem.

import type { JsonFields } from '../../common/consul/json-fields.ts';
import type { AuthMethod, BindingRule } from '../../registry/records/access/acl-records.ts';
import { tokenLifeMs } from '../acl/acl-records.ts';
import { ruleProblem } from './binding.ts';
import { durationOf, readJwtSettings } from './jwt-settings.ts';

const selectorCharsMax = 4096;

/** `isNew`: a change may leave out the type. */
export function methodFields(fields: JsonFields, isNew: boolean): Omit<AuthMethod, 'id' | 'name'> {
  fields.ignore('CreateIndex', 'ModifyIndex');
  const [type, locality] = [fields.text('Type'), fields.text('TokenLocality')];
  if (type !== 'jwt' && (isNew || type !== '')) {
    throw fields.problem('Type', 'Rollcall has only the type "jwt", which pods of Kubernetes can use too');
  }
  if (locality !== '' && locality !== 'local') {
    throw fields.problem('TokenLocality', 'must be "local", because a token is valid only on the host of its login');
  }
  const lifeMs = durationOf(fields.any('MaxTokenTTL'));
  if (lifeMs === undefined || (lifeMs !== 0 && (lifeMs < tokenLifeMs.min || lifeMs > tokenLifeMs.max))) {
    throw fields.problem('MaxTokenTTL', 'expected a duration from 1m to 24h');
  }
  const config = fields.any('Config');
  readJwtSettings(config);
  return {
    description: fields.text('Description'),
    displayName: fields.text('DisplayName'),
    config: config as AuthMethod['config'],
    locality,
    tokenLifeMs: Math.round(lifeMs),
  };
}

export function bindingFields(fields: JsonFields, method: AuthMethod): Omit<BindingRule, 'id'> {
  fields.ignore('CreateIndex', 'ModifyIndex');
  const terms = {
    selector: fields.text('Selector', selectorCharsMax),
    bindType: fields.text('BindType'),
    bindName: fields.text('BindName'),
  };
  const problem = ruleProblem(terms, readJwtSettings(method.config));
  if (problem !== undefined) throw fields.problem(...problem);
  return { description: fields.text('Description'), method: method.id, ...terms };
}

export function isMethodName(name: string): boolean {
  return /^[\w-]{1,128}$/.test(name);
}
