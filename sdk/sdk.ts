// The package `rollcall-sdk`: what a Node.js program needs to be a service, and to call others. It talks only to the
// agent, and imports nothing from the rest of Rollcall. docs/reference/sdk.md has its behavior.

/// <reference types="node" preserve="true" />
/// <reference lib="esnext.disposable" preserve="true" />

export type { AgentOptions } from './agent-link.ts';
export { AgentRefusal } from './agent-link.ts';
export type { Registration, ServiceDefinition } from './registration.ts';
export { register } from './registration.ts';
export type { DispatcherOptions, FetchDispatcher } from './service-dispatcher.ts';
export { dispatcher } from './service-dispatcher.ts';
