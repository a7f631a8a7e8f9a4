// `cert`: creates and renews the certificates of a cluster, without openssl. They are files on the
// machine where the command runs; the operator copies them to the hosts.

import { isIP } from 'node:net';
import { join } from 'node:path';
import type { Usage } from '../../common/x509/issue-certificate.ts';
import {
  CertificateDirectory,
  isDue,
  isSelfSigned,
  type Lifetimes,
  newRequest,
  requestOf,
} from '../certificates/certificate-directory.ts';
import { badArgs } from '../exit-error.ts';
import { defineVerb, flag, integerFlag, listFlag, textFlag } from '../verb.ts';

const dayMs = 86_400_000;
const directoryFlag = textFlag('certs', 'DIR', 'directory of the certificates');
/** Tools on a member's own host connect to these. */
const loopbackNames = ['localhost', '127.0.0.1', '::1'];

interface Wanted {
  readonly name: string;
  readonly hosts: readonly string[];
  readonly usages: readonly Usage[];
}

export const certCreate = defineVerb({
  name: 'cert create',
  usage: '[flags] MEMBER=HOST[,HOST…] …',
  summary: 'creates a CA, and certificates for members and clients',
  details:
    'HOST is an address or name at which clients and other members reach the member. Each of them gets a\n' +
    'directory with ca.pem, cert.pem and key.pem. Called again, the command adds to the same CA.',
  options: {
    dir: directoryFlag,
    client: listFlag('NAME,…', 'clients that get a certificate with this common name'),
    replace: flag('give names that exist a new certificate and key, for example for other addresses'),
    days: { ...integerFlag('how long the certificates are valid'), default: 365, min: 1, max: 3650 },
    'ca-days': { ...integerFlag('how long the CA is valid'), default: 3650, min: 1, max: 36_500 },
  },
  async run({ args, values, session }) {
    const wanted = [...args.map(memberOf), ...values.client.map(clientOf)];
    if (wanted.length === 0) throw badArgs('cert create needs MEMBER=HOST or --client');
    const directory = new CertificateDirectory(values.dir);
    const existing = new Set((await directory.list()).map(({ name }) => name));
    const named = new Set<string>();
    for (const { name } of wanted) {
      if (named.has(name)) throw badArgs(`"${name}" is named twice`);
      named.add(name);
      if (existing.has(name) && !values.replace) {
        const advice = 'renew it with: rollcall cert renew; to give it other addresses, add --replace';
        throw badArgs(`${join(values.dir, name)} exists; ${advice}`);
      }
    }
    const lifetimes: Lifetimes = {
      nowMs: session.clock.wallMs(),
      authorityMs: values.caDays * dayMs,
      certificateMs: values.days * dayMs,
    };
    const authority = await directory.authority(lifetimes);
    for (const { name, hosts, usages } of wanted) {
      await directory.add(name, newRequest({ commonName: name, names: hosts, usages }, lifetimes), authority);
      session.out.write(`${join(values.dir, name)}: ca.pem cert.pem key.pem\n`);
    }
    if (wanted.some(({ name }) => existing.has(name))) {
      session.out.write(`A replaced certificate stays valid until it expires.\n${copyAdvice(values.dir)}`);
    }
    session.out.write(
      `Keep ${join(values.dir, 'ca-key.pem')} safe: it can sign certificates that every member accepts.\n`,
    );
    return 0;
  },
});

export const certRenew = defineVerb({
  name: 'cert renew',
  usage: '[flags]',
  summary: 'renews certificates of which less than a third of their life is left',
  options: { dir: directoryFlag, all: flag('renew all of them now') },
  async run({ args, values, session }) {
    if (args.length > 0) throw badArgs('cert renew takes no arguments');
    const directory = new CertificateDirectory(values.dir);
    const list = await directory.list();
    if (list.length === 0) throw badArgs(`${values.dir} has no certificates; create them with: rollcall cert create`);
    const nowMs = session.clock.wallMs();
    let authority = await directory.authority({ nowMs, authorityMs: 0, certificateMs: 0 });
    let hasChanged = false;
    if (isDue(authority.certificate, nowMs) && !isSelfSigned(authority.certificate)) {
      const end = authority.certificate.validTo;
      session.out.complain(`Warning: ca.pem is valid until ${end}, and only the CA that has signed it can renew it`);
    } else if (isDue(authority.certificate, nowMs)) {
      hasChanged = true;
      authority = await directory.renewAuthority(authority, nowMs);
      session.out.write(`renewed the CA: copy ca.pem to every host; valid until ${authority.certificate.validTo}\n`);
    }
    for (const { name, certificate } of list) {
      const isRenewed = values.all || isDue(certificate, nowMs);
      hasChanged ||= isRenewed;
      if (isRenewed) await directory.add(name, requestOf(certificate, nowMs), authority);
      else await directory.distribute(name, authority);
      const until = isRenewed ? requestOf(certificate, nowMs).toMs : Date.parse(certificate.validTo);
      const what = isRenewed ? 'renewed' : 'not due';
      session.out.write(
        `${join(values.dir, name)}: ${what}, valid until ${new Date(until).toISOString().slice(0, 10)}\n`,
      );
    }
    if (hasChanged) session.out.write(copyAdvice(values.dir));
    return 0;
  },
});

/** `scp -r` of the directory would put it inside the one that exists, where no role looks. */
function copyAdvice(directory: string): string {
  return (
    'Copy the files, not their directory, to each host; its roles notice them within seconds:\n' +
    `  scp ${join(directory, 'NAME')}/* HOST:/etc/rollcall/tls/\n`
  );
}

function memberOf(text: string): Wanted {
  const [name = '', hosts] = text.split('=', 2);
  const names = hosts?.split(',') ?? [];
  if (names.length === 0 || names.some((host) => !isHost(host))) {
    throw badArgs(`"${text}": expected MEMBER=HOST[,HOST…], with addresses or host names`);
  }
  return { name: checked(name), hosts: [...new Set([...names, ...loopbackNames])], usages: ['server', 'client'] };
}

function clientOf(name: string): Wanted {
  return { name: checked(name), hosts: [], usages: ['client'] };
}

/** It becomes a directory. */
function checked(name: string): string {
  if (/^[A-Za-z0-9_][\w.@-]{0,63}$/.test(name)) return name;
  throw badArgs(`"${name}": a name consists of up to 64 letters, digits and the signs _ - . @`);
}

function isHost(text: string): boolean {
  return (
    isIP(text) !== 0 || /^(\*\.)?[A-Za-z0-9_]([\w-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([\w-]*[A-Za-z0-9_])?)*$/.test(text)
  );
}
