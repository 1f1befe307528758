/** The boot server runs as on a NAS: with its own home and state folder, no terminal, and secrets that it cannot decrypt. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';
import { writeKeylessCheckout } from '../../support/keyless-checkout.ts';
import { SITE, VM } from '../cluster/site.ts';
import { at, expectHealthy, nodeObject } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, partitionsOn, runningImage, WITH_VM } from '../lab/vm.ts';

export const vmNetbootApart: Scenario = {
  name: 'vm-netboot-apart',
  title: 'a boot server without keys or shared state brings a wiped machine back, and a power cut boots the disk',
  // Takes over the machine of `vm-netboot`, which already has the network behind its disk.
  on: { ...WITH_VM, talos: '1.13.9' },
  isRealOnly: true,
  makesFaults: true,
  minutes: 40,
  async run(lab) {
    editVm(lab, { boot: { primary: 'pxe' } });
    const serverLog = await startServer(lab);
    if (!fallsBackToNetwork(lab)) await cutPower(lab);
    const before = await partitionsOn(lab, VM.systemDisk);
    const image = await runningImage(lab);
    const command = 'rebuild --node vm-1 --wipe-disk --yes';
    const consents = new Set((await lab.ichor(command, 4)).text.match(/erase:vm-1[\w/-]*/g));

    await lab.ichor(`${command} --confirm ${[...consents].join(',')}`);

    const rebuilt = await partitionsOn(lab, VM.systemDisk);
    expect(rebuilt['EFI']?.uuids).not.toEqual(before['EFI']?.uuids);
    expect(serverLog.join('\n')).toContain('vm-1: has initramfs.xz');

    const linesBefore = serverLog.length;

    await cutPower(lab);

    expect(serverLog.slice(linesBefore).join('\n')).not.toContain('starts Talos');
    expect(serverLog.join('\n')).not.toMatch(/wipes its disk|does not answer on port 50000/);
    expect((await partitionsOn(lab, VM.systemDisk))['EFI']).toEqual(rebuilt['EFI']);
    expect(await runningImage(lab)).toEqual(image);
  },
};

/** Resolves when the server listens, with its growing log. It ends with the test. */
async function startServer(lab: Lab): Promise<readonly string[]> {
  const home = join(lab.folder, 'nas');
  await writeKeylessCheckout(lab.folder, home);
  const words = `ichor serve netboot --standalone --listen ${SITE.gateway}:8080 --addresses 10.5.0.50-10.5.0.99`;
  const onNas = ['env', '-C', home, '-u', 'TALOSCONFIG', '-u', 'KUBECONFIG', `HOME=${home}`];
  const server = lab.real.spawn([...onNas, ...words.split(' ')]);
  const ended = once(server, 'close');
  onTestFinished(async () => {
    server.kill('SIGKILL');
    await ended;
  });
  const lines: string[] = [];
  await new Promise<void>((resolve, reject) => {
    const take = (line: string): void => {
      lines.push(line);
      lab.log(`nas: ${line}`);
      if (line.includes('Boot server on')) resolve();
    };
    for (const input of [server.stdout, server.stderr]) if (input !== null) createInterface({ input }).on('line', take);
    server.once('close', () => reject(new Error(`the boot server has ended:\n${lines.join('\n')}`)));
  });

  return lines;
}

/** QEMU fixes the boot order when it starts, and the console has a heading for each start. */
function fallsBackToNetwork({ real }: Lab): boolean {
  const starts = readFileSync(real.consoleOf(VM.name), 'utf8').match(/power on, with \w+/g);
  return starts?.at(-1) === 'power on, with PXE';
}

/** Afterwards the firmware tries the disk, and then the network. */
async function cutPower(lab: Lab): Promise<void> {
  const bootId = async (): Promise<unknown> => at(await nodeObject(lab, VM.name), 'status', 'nodeInfo', 'bootID');
  const before = await bootId();

  // Linux keeps new files in memory for half a minute, and containerd does not repair a half-written image.
  await lab.wait(35_000);
  await lab.machines.erase(VM.name, []);
  await lab.real.vm.start('network');
  await lab.eventually(async () => expect(await bootId()).not.toBe(before), 600_000);
  await lab.eventually(() => expectHealthy(lab));
  await lab.eventually(() => lab.ichor('plan'), 60_000);
}
