// What is stored in the place of a token's secret, by ACLs and by prepared queries. Pure.

import { hash } from 'node:crypto';

/** Secrets are random and long, so a digest needs no salt. */
export const digestOf = (secret: string): string => hash('sha256', secret);

/**
 * Consul hides the token of a prepared query from a bridge, which stores this in the place of a digest. It is
 * good for one version of the query, so whoever changes that in Consul does not inherit the token.
 */
export const queryMark = (id: string, modifyIndex: number): string => `${id}@${modifyIndex}`;

export const isQueryMark = (text: string): boolean => text.includes('@');
