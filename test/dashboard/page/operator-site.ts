// What the tests of a hurried operator share: processes that last for a whole file, and short words for the page.

import test from 'ava';
import type { Locator, Page } from 'playwright-core';
import { closeBrowser } from '../../harness/browser.ts';
import type { Scope } from '../../harness/rollcall.ts';

/** What is started in it ends after the last test of the file, and so does the browser. */
export function fileScope(): Scope {
  const ends: Parameters<Scope['teardown']>[0][] = [];
  test.after.always(async () => {
    await closeBrowser();
    for (const end of ends.reverse()) await end();
  });
  return { teardown: (end) => void ends.push(end) };
}

export const button = (page: Page, name: string | RegExp): Locator => page.getByRole('button', { name, exact: true });
export const link = (page: Page, name: string): Locator => page.getByRole('link', { name, exact: true });
export const details = (page: Page): Locator => page.getByRole('complementary');
export const row = (page: Page, hasText: string | RegExp): Locator => page.getByRole('row').filter({ hasText });
export const item = (page: Page, hasText: string | RegExp): Locator => page.getByRole('listitem').filter({ hasText });
export const says = (page: Page, hasText: string | RegExp): Promise<void> =>
  page.getByRole('heading', { level: 1 }).filter({ hasText }).waitFor({ state: 'attached' });

/** Chooses an action, and confirms it. */
export async function carryOut(page: Page, name: string, confirmation: string): Promise<void> {
  await button(page, name).click();
  await button(page, confirmation).click();
  await button(page, confirmation).waitFor({ state: 'detached' });
}

/** Calls `act`, and resolves with each text that the page has shown meanwhile. */
export async function textsDuring(page: Page, act: () => Promise<void>): Promise<string> {
  await page.evaluate(`{
    globalThis.shown = new Set();
    new MutationObserver(() => shown.add(document.body.innerText))
      .observe(document.body, { childList: true, characterData: true, subtree: true });
  }`);
  await act();
  return page.evaluate('[...shown].join()');
}
