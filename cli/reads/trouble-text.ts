// The words for an instance that passes its checks and fails for proxies.

import { shellWord } from '../../common/shell-word.ts';
import type { Trouble } from '../../registry/usage/troubles.ts';

/** `web-2 on host-b`, `web-7 on host-x in dc2` */
export function troubledName({ datacenter, id, node }: Trouble): string {
  return `${id}${node === '' ? '' : ` on ${node}`}${datacenter === undefined ? '' : ` in ${datacenter}`}`;
}

export function troubleText({ text }: Trouble): string {
  return `passing, but ${text}`;
}

export function troubleAdvice({ datacenter, id, service }: Trouble): string {
  const [name, instance] = [shellWord(service), shellWord(id)];
  const compare = `"rollcall service traffic ${name}" compares it with the others`;
  const where = datacenter === undefined ? '' : `in ${datacenter}, `;
  return `${compare}; ${where}"rollcall service drain ${name} ${instance}" takes it out`;
}
