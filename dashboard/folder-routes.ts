// The routes of the view Keys that are about many keys. key-door.ts decides who gets them.

import type { Routes } from '../common/port/routes/routes.ts';
import { type KeyRoutesOptions, keyDoor, keyIn } from './key-door.ts';
import { readLevel } from './key-reader.ts';

export function addFolderRoutes(router: Routes, options: KeyRoutesOptions): void {
  const door = keyDoor(router, options);
  door.read('/ui/data/keys', 'prefix', ({ caller, context, key, rights }) =>
    readLevel(caller, key, keyIn(context, 'after'), rights.sees),
  );
}
