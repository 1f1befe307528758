import { expect, onTestFinished, test } from 'vitest';
import { createInProcessNetwork, createSimulation, createVirtualClock, type MachineDefinition } from './index.ts';

const MACHINE: MachineDefinition = {
  name: 'one',
  uuid: '11111111-2222-4333-8444-555555555555',
  serial: 'S1',
  arch: 'amd64',
  platform: 'metal',
  cores: 2,
  memoryBytes: 4 * 2 ** 30,
  disks: [{ name: 'sda', sizeBytes: 32 * 2 ** 30, transport: 'sata' }],
  links: [{ name: 'eth0', mac: '52:54:00:00:00:01' }],
  addresses: [{ kind: 'dhcp', ip: '10.0.4.11', prefix: 24 }],
  bootOrder: ['disk', 'media'],
  media: { talos: 'v1.13.9' },
};

test('a machine with only the documented fields boots, and answers', async () => {
  const clock = createVirtualClock();
  const simulation = createSimulation({ machines: [MACHINE], clock, seed: 'test' });
  onTestFinished(() => simulation.close());

  simulation.power('one', 'on');
  await clock.advance(300_000);

  expect(simulation.inspect()).toMatchObject([{ name: 'one', stage: 'maintenance', addresses: ['10.0.4.11'] }]);
  expect(createInProcessNetwork(simulation).connect('10.0.4.11', 50_000, { kind: 'maintenance' })).not.toBeInstanceOf(
    Error,
  );
  expect(() => createInProcessNetwork(JSON.parse('{}'))).toThrow(expect.objectContaining({ code: 'invalid-input' }));
});
