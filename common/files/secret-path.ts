// Adapter: keeps a secret out of all messages if somebody gives it in place of the name of its file.
// Settings pass through here as they are loaded, so no later code has such a value.

import { lstatSync } from 'node:fs';
import { codeOf } from '../runtime/error-text.ts';

/** No file has this name, so reading it fails as the value would have. */
export const hiddenPath = '<not shown, as it may be the secret itself>';

const secretCharsMin = 4;
const usualName = /^[^\n]*\.(?:crt|env|json|jwt|key|pem|token|txt)$/;

/** The file of a certificate often has its key too. */
export function namesSecretFile(option: string): boolean {
  return /(?:^|-)(?:cert|key|kubeconfig|(?:cert|join|jwt|key|password|secret|token)-file)$/.test(option);
}

/** The text if it is too short for a secret, or like a path: it has a usual ending, or its first part exists. Otherwise `hiddenPath`. */
export function secretPath(text: string): string {
  if (text.length < secretCharsMin || usualName.test(text)) return text;
  const [first] = /^(?:[./]*\/)?[^/]*/.exec(text)!;
  try {
    lstatSync(first);
    return text;
  } catch (error) {
    return codeOf(error) === 'EACCES' ? text : hiddenPath;
  }
}
