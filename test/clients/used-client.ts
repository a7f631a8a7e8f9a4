// Sends POST requests to PRICES_URL, or without that variable through the SDK, and prints each answer or error.

import { setTimeout as sleep } from 'node:timers/promises';

const url = process.env.PRICES_URL;
const dispatcher = url ? undefined : (await import('../../sdk/sdk.ts')).dispatcher();
for (let count = 0; count < 20_000; count++) {
  try {
    const response = await fetch(url ?? 'http://prices/', { method: 'POST', body: 'order', dispatcher });
    console.log(response.ok ? await response.text() : `error: ${await response.text()}`);
  } catch (error) {
    console.log(`error: ${error.cause}`);
  }
  await sleep(20);
}
