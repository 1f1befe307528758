/** The clock of the tests must not run past a deadline while another thread works for the command. */
import { expect, onTestFinished, test } from 'vitest';
import { createBusyClock } from '../../talos/lab/simulated-command.ts';

test('simulated time stands still while WebCrypto works', async () => {
  const clock = createBusyClock();
  onTestFinished(() => clock.close());
  const key = await crypto.subtle.importKey('raw', new Uint8Array(16), 'PBKDF2', false, ['deriveBits']);
  const slow = { name: 'PBKDF2', hash: 'SHA-256', salt: new Uint8Array(16), iterations: 500_000 };
  const start = clock.now();

  const fired = new Promise<void>((resolve) => clock.setTimer(60_000, resolve));
  await crypto.subtle.deriveBits(slow, key, 256);

  expect(clock.now()).toBe(start);
  await fired;
});

test('simulated time stands still while a module is imported', async () => {
  const clock = createBusyClock();
  onTestFinished(() => clock.close());
  const start = clock.now();

  const fired = new Promise<void>((resolve) => clock.setTimer(60_000, resolve));
  // The query makes each import a new module, which has to be compiled.
  for (let copy = 0; copy < 20; copy += 1) await import(`../../../src/sim/clock/timers.ts?copy=${copy}`);

  expect(clock.now()).toBe(start);
  await fired;
});
