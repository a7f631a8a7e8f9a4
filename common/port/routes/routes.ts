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

/** `/v1/kv` of `/v1/kv/app` and of `/v1/kv{/*key}`. A path without one has routes of no section. */
const section = /^\/[\w.-]+\/[\w.-]+(?=$|\/|\{\/)/;

/** The router ignores case. */
const sectionOf = (path: string): string => section.exec(path)?.[0].toLowerCase() ?? '';

interface Route extends Declaration {
  readonly middleware: RouterMiddleware;
}

export class Routes {
  readonly #guards: Guards;
  readonly #routes: Route[] = [];
  /**
   * A router tries each of its routes on each request. So each section gets one of its own at its first request,
   * which also has the routes of no section.
   */
  readonly #routers = new Map<string, ReturnType<Router['routes']> | undefined>();

  /** Without a guard for `read` or `write`, the port cannot have routes that need it. */
  constructor(guards: Guards = {}) {
    this.#guards = { public: open, cluster: open, ...guards };
  }

  get declarations(): readonly Declaration[] {
    return this.#routes.map(({ middleware: _, ...declaration }) => declaration);
  }

  /** Answers HEAD too. */
  get(path: string, access: Right | Access, handler: Handler): void {
    this.#add({ method: 'GET', path, ...accessOf(access) }, handler);
  }

  put(path: string, access: Right | Access, handler: Handler): void {
    this.#add({ method: 'PUT', path, ...accessOf(access) }, handler);
  }

  post(path: string, access: Right | Access, handler: Handler): void {
    this.#add({ method: 'POST', path, ...accessOf(access) }, handler);
  }

  delete(path: string, access: Right | Access, handler: Handler): void {
    this.#add({ method: 'DELETE', path, ...accessOf(access) }, handler);
  }

  all(path: string, access: Right | Access, handler: Handler): void {
    this.#add({ method: 'ALL', path, ...accessOf(access) }, handler);
  }

  /** For a Koa application. */
  middleware(): RouterMiddleware {
    return (context, next) => {
      const asked = sectionOf(context.path);
      const name = this.#routers.has(asked) ? asked : '';
      return (this.#routers.get(name) ?? this.#routerFor(name))(context, next);
    };
  }

  #routerFor(name: string): ReturnType<Router['routes']> {
    const router = new Router();
    for (const { method, middleware, path } of this.#routes) {
      if (![name, ''].includes(sectionOf(path))) continue;
      router[method.toLowerCase() as Lowercase<typeof method>](path, middleware);
    }
    const routes = router.routes();
    this.#routers.set(name, routes);
    return routes;
  }

  #add(declaration: Declaration, handler: Handler): void {
    const { method, needs, path, right } = declaration;
    const guard = Object.hasOwn(this.#guards, right) ? this.#guards[right] : undefined;
    assert(guard !== undefined, `${method} ${path} does not declare a right that its port can check`);
    const middleware: RouterMiddleware = (context, next) => guard(context, async () => handler(context, next), needs);
    this.#routes.push({ ...declaration, middleware });
    for (const name of [...this.#routers.keys(), sectionOf(path)]) this.#routers.set(name, undefined);
  }
}

function accessOf(access: Right | Access): Access {
  return typeof access === 'string' ? { right: access } : access;
}
