import { expect, test } from 'vitest';
import { patchesFor } from './setting-patch.ts';
import { settingDifferences } from './diff.ts';

const WANTED = 'machine:\n  type: worker\n  network: { interfaces: [{ interface: eth0, dhcp: true }] }\n';
const RUNNING = `machine:
  type: worker
  sysctls: { kernel.panic: "7" }
  kernel: { modules: [{ name: nbd }, { name: zfs, parameters: [a=1] }] }
  network: { interfaces: [{ interface: eth0, dhcp: true, mtu: 9000 }] }
---
apiVersion: v1alpha1
kind: WatchdogTimerConfig
device: /dev/watchdog0
`;

test("a node's extra settings become one patch per document, and list entries keep their identifying keys", () => {
  const places = settingDifferences(RUNNING, WANTED).map(({ place }) => place);

  expect(patchesFor(RUNNING, places)).toEqual([
    {
      machine: {
        sysctls: { 'kernel.panic': '7' },
        kernel: { modules: [{ name: 'nbd' }, { name: 'zfs', parameters: ['a=1'] }] },
        network: { interfaces: [{ interface: 'eth0', mtu: 9000 }] },
      },
    },
    { apiVersion: 'v1alpha1', kind: 'WatchdogTimerConfig', device: '/dev/watchdog0' },
  ]);
});

test('a patch for one setting contains only that setting', () => {
  const [place = ''] = settingDifferences(RUNNING, WANTED)
    .filter(({ path }) => path.includes('sysctls'))
    .map((difference) => difference.place);

  expect(patchesFor(RUNNING, [place])).toEqual([{ machine: { sysctls: { 'kernel.panic': '7' } } }]);
});
