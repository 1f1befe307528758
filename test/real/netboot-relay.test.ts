/**
 * A machine behind a router boots from `ichor serve netboot` in another network, through a real DHCP relay: real firmware, once with addresses of the
 * DHCP server that is there, and once with those of the boot server itself.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Sandbox, type RunningCli } from '../support/cli.ts';
import { fillImageCache } from '../support/image-cache.ts';
import { makeLan, whyNoLan, type Lan } from '../support/lan.ts';
import { noteSkip } from '../support/real.ts';
import { makeFarLan } from '../support/relay.ts';
import { BUSYBOX, findKernel, initramfs } from '../support/tiny-linux.ts';
import { boot } from '../support/virtual-machine.ts';

const parts = ['/usr/bin/qemu-system-x86_64', '/usr/lib/ipxe/undionly.kpxe', BUSYBOX, findKernel() ?? ''];
const reason = parts.every((path) => existsSync(path))
  ? whyNoLan()
  : 'QEMU, iPXE, busybox or a Linux kernel is missing: run `npm run test:setup` as root on Debian';
if (reason !== undefined) {
  if (process.env['CI'] === 'true') throw new Error(reason);
  noteSkip(reason);
}

const MAC = '00:23:24:00:00:91';
const SPEC = `ichor: 1
name: lab
endpoint: https://10.0.4.101:6443
talos: v1.13.9
kubernetes: v1.36.3
secrets: secrets.yaml
network: { subnet: 10.0.4.0/24, gateway: 10.0.4.1 }
image: { kernelArgs: [console=ttyS0] }
nodes:
  cp-1: { role: controlplane, address: 10.0.4.101, mac: "00:23:24:00:00:01", install: { disk: { serial: S1 } } }
  far-1: { role: worker, address: 10.0.9.21/24, gateway: 10.0.9.1, mac: "${MAC}", install: { disk: { serial: S2 } } }
`;

describe.skipIf(reason !== undefined)('ichor serve netboot behind a DHCP relay', () => {
  let lan: Lan;
  let far: Pick<Lan, 'plug' | 'said' | 'close'>;
  let sandbox: Sandbox;
  let server: RunningCli | undefined;

  beforeAll(async () => {
    lan = await makeLan(['--dhcp-range=10.0.9.50,10.0.9.99,255.255.255.0,1h']);
    far = await makeFarLan(lan);
    sandbox = new Sandbox(lan.bootServer);
    writeFileSync(sandbox.path('cluster.yaml'), SPEC);
    await fillImageCache(sandbox, { 'kernel-': readFileSync(findKernel() ?? ''), 'initramfs-': initramfs() });
  });

  afterEach(async () => {
    server?.process.kill('SIGINT');
    await server?.ended;
  });

  afterAll(() => {
    far?.close();
    lan?.close();
    sandbox?.remove();
  });

  async function bootFar(words: readonly string[], until: string): Promise<string> {
    const running = sandbox.start(['serve', 'netboot', ...words]);
    server = running;
    await running.waitFor(until);
    await boot(far, { firmware: 'bios', mac: MAC, until: 'STARTED WITH' }).catch((problem: Error) => {
      throw new Error([problem.message, running.output(), far.said(), lan.said()].join('\n---\n'));
    });

    return running.output();
  }

  it('boots a machine that has its address from another DHCP server', async () => {
    const said = await bootFar([], 'Addresses come from the DHCP server 10.0.4.1');

    expect(said).toContain('far-1: starts Talos in memory');
  });

  it('gives a machine the address that the file has for it, in the network of its relay', async () => {
    lan.stopDhcp();
    const addresses = '10.0.4.50-10.0.4.99,10.0.9.50-10.0.9.99/24';
    const said = await bootFar(['--addresses', addresses], 'Ichor leases the addresses on this network');

    expect(said).toContain('far-1: has the address 10.0.9.21 from 10.0.4.2');
    expect(said).toContain('far-1: starts Talos in memory');
  });
});
