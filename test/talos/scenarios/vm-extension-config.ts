/** A machine on disks gets an extension together with the user's own config for it. */
import { expect } from 'vitest';
import { VM } from '../cluster/site.ts';
import { listAt, specOf } from '../lab/facts.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, runningImage, WITH_VM } from '../lab/vm.ts';

export const vmExtensionConfig: Scenario = {
  name: 'vm-extension-config',
  title: 'an extension whose service waits for its config boots with the patch, and with a setting that needs a reboot',
  on: { ...WITH_VM, talos: '1.14.1' },
  // The extension and its settings stay, since taking them back would cost another boot.
  async run(lab) {
    const boots = lab.vm.boots();
    const service = { apiVersion: 'v1alpha1', kind: 'ExtensionServiceConfig', name: 'cloudflared' };
    const file = { path: '/var/with-the-image', op: 'create', content: 'written at boot\n' };
    const patches = [{ ...service, environment: ['TUNNEL_TOKEN=a-stand-in'] }, { machine: { files: [file] } }];
    editVm(lab, { patches: [...listAt(lab.file.nodes[VM.name], 'patches'), ...patches] });
    editVm(lab, { extensions: ['cloudflared'] }, 'image');

    await lab.ichor('apply --yes');

    expect((await runningImage(lab)).extensions).toEqual(['cloudflared']);
    expect(lab.vm.boots()).toBe(boots + 1);
    expect(await specOf(lab, VM.name, 'runtime/Services.v1alpha1.talos.dev', 'ext-cloudflared')).toMatchObject({
      running: true,
    });
    expect(await lab.witness.readFile(VM.name, file.path)).toContain('written at boot');
  },
};
