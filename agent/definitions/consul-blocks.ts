// Brings the services and checks of Consul's files into the shape of its HTTP API. HCL, and JSON
// that was converted from it, write an object as a list of objects: `"meta": [{"a": "b"}]`.

import { isMapping } from './field-reader.ts';

const objectField = /^(?:meta|weights|tagged_?addresses|connect|proxy|locality|header)$/i;

export function serviceFromFile(value: unknown): unknown {
  if (!isMapping(value)) return value;
  return mapFields(value, (name, content) => {
    if (/^checks?$/i.test(name)) {
      if (Array.isArray(content)) return content.map(checkFromFile);
      const check = checkFromFile(content);
      return isMapping(check) && /s$/i.test(name) ? [check].filter((it) => Object.keys(it).length > 0) : check;
    }
    const object = objectField.test(name) ? joined(content) : content;
    return /^(?:tagged|connect)/i.test(name) && isMapping(object)
      ? mapFields(object, (_, each) => joined(each))
      : object;
  });
}

export function checkFromFile(value: unknown): unknown {
  if (!isMapping(value)) return value;
  return mapFields(value, (name, content) => (objectField.test(name) ? joined(content) : content));
}

function joined(value: unknown): unknown {
  if (!Array.isArray(value) || !value.every(isMapping)) return value;
  return value.length === 0 ? null : Object.fromEntries(value.flatMap((each) => Object.entries(each)));
}

function mapFields(
  value: Readonly<Record<string, unknown>>,
  change: (name: string, content: unknown) => unknown,
): Record<string, unknown> {
  return Object.fromEntries(Object.entries(value).map(([name, content]) => [name, change(name, content)]));
}
