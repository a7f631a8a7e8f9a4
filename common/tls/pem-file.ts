// Reads and checks the files named in the TLS settings. Errors name the setting and the path.

import { createPrivateKey, X509Certificate } from 'node:crypto';
import { FileProblem } from '../files/file-problem.ts';
import { decodePem, readUserBytes, readUserBytesLater } from '../files/user-file.ts';
import { messageOf } from '../runtime/error-text.ts';
import { StartError } from '../runtime/role.ts';
import { pemBlocks } from '../x509/pem-blocks.ts';
import { type RevokedSerials, readRevocationList } from '../x509/revocation-list.ts';

/** A file and the setting that names it. */
export interface FileSetting {
  /** With dashes: `--cert-file`. */
  readonly flag: string;
  readonly path: string;
}

/** Larger than any bundle of CAs, so a longer file is a mistake. */
const bytesMax = 16 * 1024 * 1024;

const invalid = 'is invalid; look for a missing line, for indentation, or for blanks and other characters in it';

/** By path: what this process itself wants a file to contain. The disk may be full or read-only. */
export const heldFiles = new Map<string, Buffer>();

/** At the start, when there is nothing yet that waiting could delay. */
export function readAtStart(setting: FileSetting): Buffer {
  try {
    return heldFiles.get(setting.path) ?? decodePem(readUserBytes(setting.path, bytesMax));
  } catch (error) {
    throw unreadable(setting, error);
  }
}

export async function readLater(setting: FileSetting): Promise<Buffer> {
  try {
    return heldFiles.get(setting.path) ?? decodePem(await readUserBytesLater(setting.path, bytesMax));
  } catch (error) {
    throw unreadable(setting, error);
  }
}

function unreadable(setting: FileSetting, error: unknown): StartError {
  return problem(setting, error instanceof FileProblem ? error.message : `cannot be read: ${messageOf(error)}`, error);
}

function problem({ flag, path }: FileSetting, what: string, cause?: unknown): StartError {
  return new StartError(`${flag} ${path}: ${what}`, { cause });
}

/** Returns the PEM text of one or more certificates after parsing each of them. */
export function certificatesOf(bytes: Buffer, setting: FileSetting): string {
  const text = bytes.toString('latin1');
  const certificates = pemBlocks(text, 'CERTIFICATE');
  if (certificates.length === 0) throw problem(setting, 'contains no PEM certificate');
  if (certificates.length < text.split('-----BEGIN CERTIFICATE-----').length - 1)
    throw problem(setting, 'a certificate lacks its END line; the file may be cut short');
  for (const [index, certificate] of certificates.entries()) {
    try {
      new X509Certificate(certificate);
    } catch (error) {
      const which = `certificate ${index + 1} of ${certificates.length}`;
      throw problem(setting, `${which} ${invalid} (${messageOf(error)})`, error);
    }
  }
  return `${certificates.join('\n')}\n`;
}

export function keyOf(bytes: Buffer, setting: FileSetting): string {
  const text = bytes.toString('latin1');
  if (/ENCRYPTED/.test(text)) throw problem(setting, 'keys with a passphrase are not supported');
  if (!/-----BEGIN [A-Z ]*PRIVATE KEY-----/.test(text)) throw problem(setting, 'contains no PEM private key');
  try {
    createPrivateKey(text);
  } catch (error) {
    throw problem(setting, `the key ${invalid} (${messageOf(error)})`, error);
  }
  return text;
}

export function revokedIn(bytes: Buffer, setting: FileSetting): RevokedSerials {
  try {
    return readRevocationList(bytes);
  } catch (error) {
    throw problem(setting, `contains no certificate revocation list: ${messageOf(error)}`, error);
  }
}

/** Why a certificate and a key do not match. */
export function pairProblem(error: unknown): string {
  const isMismatch = (error as { code?: string }).code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH';
  return isMismatch ? 'the key does not match the certificate' : messageOf(error);
}
