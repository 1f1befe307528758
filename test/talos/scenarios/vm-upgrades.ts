/** A machine on disks gets another image, goes back to the earlier one, and reboots for a setting. */
import { expect } from 'vitest';
import type { ReadinessRow } from '../../../src/cli/terminal/outdated.ts';
import { nodeEntry, VM } from '../cluster/site.ts';
import { at, expectHealthy, isReady, jsonOf, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { editVm, partitionsOn, runningImage, WITH_VM } from '../lab/vm.ts';
import { TALOSCONFIG, writeTalosconfig } from '../lab/without-file.ts';

/** These have no service, so the stand-ins without files are enough. */
const EXTENSION = 'util-linux-tools';
const OTHER_EXTENSION = 'nvme-cli';

export const vmUpgrade: Scenario = {
  name: 'vm-upgrade',
  title: 'Talos goes from 1.13 to 1.14 with one reboot, and a pod is evicted first',
  on: { ...WITH_VM, talos: '1.13.9' },
  async run(lab) {
    await deployTenant(lab, 1);
    await lab.eventually(async () => expect(await tenants(lab)).toEqual([{ node: VM.name, isReady: true }]));
    const boots = lab.vm.boots();
    const partitions = await partitionsOn(lab, VM.systemDisk);
    editVm(lab, { talos: 'v1.14.1' });

    await lab.ichor('apply --yes');

    expect((await runningImage(lab)).talos).toBe('v1.14.1');
    expect(lab.vm.boots()).toBe(boots + 1);
    expect(await partitionsOn(lab, VM.systemDisk)).toEqual(partitions);

    // A pod that was only stopped by the reboot would still be listed.
    expect(await tenants(lab)).toEqual([{ node: 'cp-1', isReady: true }]);
    await deployTenant(lab, 0);
  },
};

/** Talos cannot upgrade a container, so only a machine on disks has a drain that a budget can block. */
export const vmBudget: Scenario = {
  name: 'vm-budget',
  title: 'with a talosconfig alone, `outdated` names the budget that would block the drain',
  on: WITH_VM,
  makesFaults: true,
  async run(lab) {
    const path = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/tenant';
    const setBudget = (minAvailable: number): Promise<void> =>
      lab.witness.put(path, {
        apiVersion: 'policy/v1',
        kind: 'PodDisruptionBudget',
        metadata: { name: 'tenant', namespace: 'default' },
        spec: { minAvailable, selector: { matchLabels: { app: 'tenant' } } },
      });
    const blockers = async (): Promise<string> => {
      const { upgrades } = jsonOf(await lab.start(`outdated talos --talosconfig ${TALOSCONFIG} --output json`).ended);
      return JSON.stringify(upgrades.map((one: ReadinessRow) => one.blockers));
    };
    await deployTenant(lab, 1);
    await lab.eventually(async () => expect(await tenants(lab)).toEqual([{ node: VM.name, isReady: true }]));
    await writeTalosconfig(lab);

    await setBudget(1);
    await lab.eventually(async () => expect(await blockers()).toContain('default/tenant'), 60_000);
    await lab.start(`outdated --talosconfig ${TALOSCONFIG}`).ended;

    await setBudget(0);
    await lab.eventually(async () => expect(await blockers()).not.toContain('default/tenant'), 60_000);
    await deployTenant(lab, 0);
  },
};

export const vmExtension: Scenario = {
  name: 'vm-extension',
  title: 'a run that adds an extension is killed while the installer works, and the next one only reboots',
  on: WITH_VM,
  async run(lab) {
    const boots = lab.vm.boots();
    editVm(lab, { extensions: [EXTENSION] }, 'image');
    const killed = lab.start('apply --yes');
    await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(true));
    await killed.stop('SIGKILL');
    expect(await lab.vm.isInstalling()).toBe(true);

    await lab.eventually(async () => expect(await lab.vm.isInstalling()).toBe(false));
    expect((await runningImage(lab)).extensions).toEqual([]);

    // A second install would overwrite the way back. Here it would fail the run.
    lab.vm.setFault('installer-fails');
    await lab.ichor('apply --yes').finally(() => lab.vm.setFault('none'));

    expect((await runningImage(lab)).extensions).toEqual([EXTENSION]);
    expect(lab.vm.boots()).toBe(boots + 1);
  },
};

export const vmRollback: Scenario = {
  name: 'vm-rollback',
  title: 'a rollback boots the earlier image, and the plan offers the upgrade again',
  on: WITH_VM,
  async run(lab) {
    editVm(lab, { extensions: [EXTENSION] }, 'image');
    await lab.ichor('apply --yes');
    const boots = lab.vm.boots();
    const { talos } = await runningImage(lab);

    await lab.ichor('rollback vm-1 --yes');

    expect(await runningImage(lab)).toEqual({ talos, extensions: [] });
    expect(lab.vm.boots()).toBe(boots + 1);
    expect((await lab.ichor('plan', 2)).text).toContain(EXTENSION);

    editVm(lab, { extensions: undefined }, 'image');
    await lab.ichor('apply --yes');
    expect(lab.vm.boots()).toBe(boots + 1);
  },
};

export const vmFailingInstaller: Scenario = {
  name: 'vm-failing-installer',
  title: 'an installer that fails is quoted, the node runs on, and a rollback is refused before any drain',
  on: WITH_VM,
  async run(lab) {
    const file = lab.file;
    const boots = lab.vm.boots();
    const image = await runningImage(lab);
    editVm(lab, { extensions: [OTHER_EXTENSION] }, 'image');
    lab.vm.setFault('installer-fails');

    const failed = await lab.ichor('apply --yes', 3).finally(() => {
      lab.vm.setFault('none');
      lab.write(file);
    });

    expect(failed.text).toContain('vmlinuz.efi');
    await expectHealthy(lab);
    const refused = await lab.ichor('rollback vm-1 --yes --confirm downgrade:vm-1/config', 4);
    expect(refused.text).toContain('installer');
    expect(refused.text).not.toMatch(/never upgraded|step-progress/);

    await lab.revertTo(file);
    expect(await runningImage(lab)).toEqual(image);
    expect(lab.vm.boots()).toBe(boots);
  },
};

export const vmConfigReboot: Scenario = {
  name: 'vm-config-reboot',
  title: 'a setting that Talos reads only at boot needs consent, and takes one reboot',
  on: WITH_VM,
  // The setting stays, since taking it back would cost another boot. Its value is new each time.
  async run(lab) {
    const boots = lab.vm.boots();
    const setting = `max_concurrent_downloads = ${boots + 10}`;
    const content = `[plugins."io.containerd.cri.v1.images"]\n${setting}\n`;
    const files = [{ path: '/etc/cri/conf.d/20-customization.part', op: 'create', content }];
    editVm(lab, { patches: [...listAt(nodeEntry(VM.name), 'patches'), { machine: { files } }] });
    expect((await lab.ichor('apply --yes', 2)).text).toContain('reboot:vm-1');

    await lab.ichor('apply --yes --confirm reboot:vm-1');

    expect(await lab.witness.readFile(VM.name, '/etc/cri/conf.d/cri.toml')).toContain(setting);
    expect(lab.vm.boots()).toBe(boots + 1);
  },
};

function deployTenant({ witness }: Lab, replicas: number): Promise<void> {
  const labels = { app: 'tenant' };
  const preference = { matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'In', values: [VM.name] }] };
  const spec = {
    affinity: { nodeAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, preference }] } },
    containers: [{ name: 'tenant', image: 'registry.k8s.io/pause:3.10.1' }],
  };

  return witness.put('/apis/apps/v1/namespaces/default/deployments/tenant', {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'tenant', namespace: 'default' },
    spec: { replicas, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

async function tenants({ witness }: Lab): Promise<readonly { readonly node: unknown; readonly isReady: boolean }[]> {
  const pods = listAt(await witness.get('/api/v1/namespaces/default/pods?labelSelector=app%3Dtenant'), 'items');
  return pods.map((pod) => ({ node: at(pod, 'spec', 'nodeName'), isReady: isReady(pod) }));
}
