/** How long the commands that only read wait for a node that drops every packet, on the simulation's clock. */
import { expect, test } from 'vitest';
import { FIRST_ANSWER_MS } from '../../../src/observe/discovery/connect.ts';
import { meteredShell } from '../../support/metered-shell.ts';
import { THREE_PLANES } from '../../support/three-planes.ts';

const WITHOUT_VIP = THREE_PLANES.replace(', vip: 10.0.4.100', '').replace('10.0.4.100', '10.0.4.13');
/** Covers the head start and the doctor's samples of connections, and is less than any deadline. */
const SLACK_MS = 2_400;

test.each([
  { node: 'w-1', address: '10.0.4.21', file: THREE_PLANES, longestMs: FIRST_ANSWER_MS },
  { node: 'cp-3', address: '10.0.4.13', file: WITHOUT_VIP, longestMs: 5_000 },
])('each command waits once for $node, and for the whole deadline', async ({ node, address, file, longestMs }) => {
  const shell = await meteredShell(file);
  shell.simulation.fault(node, { kind: 'silent' });

  for (const command of ['status', 'plan', 'doctor']) {
    const { tookMs, talos, kubernetes, text } = await shell.meter(command);

    expect.soft(text, command).toContain(node);
    expect.soft(tookMs, command).toBeGreaterThanOrEqual(FIRST_ANSWER_MS);
    expect.soft(tookMs, command).toBeLessThan(longestMs + SLACK_MS);
    expect
      .soft(
        talos.filter((call) => call.startsWith(`${address} Get`)),
        command,
      )
      .toHaveLength(1);
    expect
      .soft(
        kubernetes.filter((call) => call.includes(`/${node}/proxy/`)),
        command,
      )
      .toEqual([]);
  }
});

test('status --watch sees a silent node return', async () => {
  const shell = await meteredShell(THREE_PLANES);
  shell.simulation.fault('w-1', { kind: 'silent' });
  const stop = new AbortController();
  const seen: string[] = [];

  await shell.meter('status --watch --node w-1 --output json', {
    signal: stop.signal,
    onText(text) {
      if (!text.startsWith('{')) return;
      seen.push(JSON.parse(text).observation.nodes[0].reached.kind);
      if (seen.length === 1) shell.simulation.fault('w-1', { kind: 'heal' });
      else stop.abort();
    },
  });

  expect(seen).toEqual(['unreachable', 'secure']);
});

test('only a terminal shows the living nodes meanwhile, and erases them before the report', async () => {
  const shell = await meteredShell(THREE_PLANES);
  shell.simulation.fault('w-1', { kind: 'silent' });

  for (const command of ['status', 'plan', 'doctor']) {
    const { writes } = await shell.meter(command, { isTTY: true });
    const first = writes.findIndex(({ text }) => text.includes('No answer yet from w-1'));

    expect(writes[first]?.text, command).toContain('cp-1  10.0.4.11  v1.13.9  running');
    expect(writes[first]?.atMs).toBeLessThan(FIRST_ANSWER_MS / 2);
    expect(writes[first + 1]?.text).toBe('\u001b[4F\u001b[J');
  }

  expect((await shell.meter('status')).text).not.toContain('No answer yet');
});
