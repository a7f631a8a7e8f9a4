// The HTTP routes of a port. Each declares the right that it needs, and the port's guard for that
// right runs before its handler. The router alone reads the path, so no spelling of a path reaches
// a handler without the guard of that very route.

import Router, { type RouterContext, type RouterMiddleware } from '@koa/router';
import type { Next } from 'koa';
import { assert } from '../../runtime/assert.ts';
import type { Access, Declaration, Right } from '../../runtime/route-declaration.ts';

/** Calls `proceed` if the client has the right; otherwise it throws, or sets the refusal. */
export type Guard = (context: RouterContext, proceed: () => Promise<unknown>, needs?: unknown) => Promise<unknown>;
export type Guards = Readonly<Partial<Record<Right, Guard>>>;
/** `next` leaves the request to the next route that matches, which has a guard of its own. */
export type Handler = (context: RouterContext, next: Next) => unknown;

const open: Guard = (_, proceed) => proceed();

export class Routes {
  readonly #router = new Router();
  readonly #guards: Guards;
  readonly #declarations: Declaration[] = [];

  /** Without a guard for `read` or `write`, the port cannot have routes that need it. */
  constructor(guards: Guards = {}) {
    this.#guards = { public: open, cluster: open, ...guards };
  }

  get declarations(): readonly Declaration[] {
    return this.#declarations;
  }

  /** Answers HEAD too. */
  get(path: string, access: Right | Access, handler: Handler): void {
    this.#router.get(path, this.#guarded({ method: 'GET', path, ...accessOf(access) }, handler));
  }

  put(path: string, access: Right | Access, handler: Handler): void {
    this.#router.put(path, this.#guarded({ method: 'PUT', path, ...accessOf(access) }, handler));
  }

  post(path: string, access: Right | Access, handler: Handler): void {
    this.#router.post(path, this.#guarded({ method: 'POST', path, ...accessOf(access) }, handler));
  }

  delete(path: string, access: Right | Access, handler: Handler): void {
    this.#router.delete(path, this.#guarded({ method: 'DELETE', path, ...accessOf(access) }, handler));
  }

  all(path: string, access: Right | Access, handler: Handler): void {
    this.#router.all(path, this.#guarded({ method: 'ALL', path, ...accessOf(access) }, handler));
  }

  /** For a Koa application. */
  middleware(): ReturnType<Router['routes']> {
    return this.#router.routes();
  }

  #guarded(declaration: Declaration, handler: Handler): RouterMiddleware {
    const { method, needs, path, right } = declaration;
    const guard = Object.hasOwn(this.#guards, right) ? this.#guards[right] : undefined;
    assert(guard !== undefined, `${method} ${path} does not declare a right that its port can check`);
    this.#declarations.push(declaration);
    return (context, next) => guard(context, async () => handler(context, next), needs);
  }
}

function accessOf(access: Right | Access): Access {
  return typeof access === 'string' ? { right: access } : access;
}
