/** Every secret of a running cluster is replaced. */
import { expect } from 'vitest';
import { parseBundle } from '../../../src/secrets/bundle.ts';
import { secretValuesOf } from '../../../src/secrets/redact.ts';
import { at, configMap, configMapPath, configOf, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';
import { expectRestored, takeBackup } from './backups.ts';
import { splitCertificates } from '../../../src/pki/inspect.ts';

const SECRET = '/api/v1/namespaces/default/secrets/before-rotation';

export const rotateAll: Scenario = {
  name: 'rotate-all',
  title: 'a rotation of all secrets that is killed while the Talos CA is swapped is finished by the next run',
  on: { controlPlanes: 1 },
  run: (lab) => rotateEverything(lab, 'interrupt:all,reboot:cp-1,overwrite:secrets'),
};

export const rotateThree: Scenario = {
  name: 'rotate-three',
  title: 'three control planes take new secrets, and are then set back to a backup from before the rotation',
  on: { controlPlanes: 3 },
  minutes: 50,
  async run(lab) {
    const base = lab.file;
    const location = await takeBackupThatDelaysControllers(lab);
    await lab.witness.put(configMapPath('too-late'), configMap('too-late'));

    await rotateEverything(lab, 'interrupt:all,overwrite:secrets');
    const trusted = await extensionCas(lab);
    await lab.ichor(`restore ${location} --yes --confirm overwrite:etcd,erase:cp-1`);

    expect(await extensionCas(lab)).toEqual(trusted);
    await expectRestored(lab);
    await expectPodsReady(lab);
    lab.write(base);
  },
};

/**
 * After a restore, kubelets race the controller manager, which publishes the new CA. A long Lease in the backup lets the kubelets win
 * every time, as they do in the simulator.
 */
async function takeBackupThatDelaysControllers(lab: Lab): Promise<string> {
  if (!lab.isReal) return takeBackup(lab);

  const hold = (holderIdentity: string, leaseDurationSeconds: number): Promise<unknown> => {
    const patch = JSON.stringify({ spec: { holderIdentity, leaseDurationSeconds } });
    return lab.witness.kubectl('patch', 'lease/kube-controller-manager', '--namespace=kube-system', '--patch', patch);
  };
  await hold('nobody', 120);
  const location = await takeBackup(lab);
  await hold('', 15);

  return location;
}

async function extensionCas(lab: Lab): Promise<readonly (readonly string[])[]> {
  const found = await lab.witness.get('/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication');
  return ['client-ca-file', 'requestheader-client-ca-file'].map((key) =>
    splitCertificates(String(at(found, 'data', key))),
  );
}

async function rotateEverything(lab: Lab, consents: string): Promise<void> {
  const metadata = { name: 'before-rotation', namespace: 'default' };
  await lab.witness.put(SECRET, { apiVersion: 'v1', kind: 'Secret', metadata, data: { value: 'a2VwdA==' } });
  const before = parseBundle(lab.readFile('secrets.yaml'));
  const killed = lab.start(`rotate all --yes --confirm ${consents}`);
  expect(await killed.says(/^w-1 step-done/)).toBe(true);

  await killed.stop('SIGKILL');

  const { text } = await lab.ichor(`rotate all --yes --confirm ${consents}`);

  for (const title of [
    'Talos CA',
    'trustd token',
    'etcd CA',
    'bootstrap token',
    'aggregator CA',
    'service account key',
    'Kubernetes CA',
  ])
    expect.soft(refusing(text, title), title).toEqual(expect.arrayContaining([...lab.controlPlanes]));

  await expect(lab.witness.etcdVoters('cp-1')).rejects.toThrow();
  await expect(lab.witness.get(SECRET, 'cp-1')).rejects.toThrow();
  await lab.renewCredentials();
  const table = (await lab.ichor('certificates')).text;

  for (const row of [
    /^Talos API +\S+ \+\d .* \d+h/m,
    /^scheduler +cp-1/m,
    /^etcd peer/m,
    /^kubelet serving .* 36\dd/m,
    /^kubelet client/m,
    /^your kubeconfig/m,
  ])
    expect.soft(table).toMatch(row);

  expect(at(await lab.witness.get(SECRET), 'data', 'value')).toBe('a2VwdA==');
  // Talos 1.13 cannot rotate the Secrets key, and 1.14 keeps the old one for backups.
  const gone = secretValuesOf(before).filter((value) => value !== before.secrets.secretboxencryptionsecret);

  for (const node of lab.nodes) {
    const config = await configOf(lab, node);
    expect(gone.filter((value) => config.includes(value)).length).toBe(0);
  }

  await expectPodsReady(lab);
}

/** The nodes that refused the old secret. Their order is the file's, which depends on how earlier scenarios grew the cluster. */
function refusing(text: string, title: string): readonly string[] {
  return new RegExp(`the old ${title} is rejected by (.+)`).exec(text)?.[1]?.split(', ') ?? [];
}

async function expectPodsReady(lab: Lab): Promise<void> {
  await lab.eventually(async () => {
    const coreDns = await lab.witness.get('/apis/apps/v1/namespaces/kube-system/deployments/coredns');
    expect(at(coreDns, 'status', 'readyReplicas')).toBe(2);
    const sets = listAt(await lab.witness.get('/apis/apps/v1/namespaces/kube-system/daemonsets'), 'items');
    expect(sets.map((set) => at(set, 'status', 'numberReady'))).toEqual(sets.map(() => lab.nodes.length));
  });
}
