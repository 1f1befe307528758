/** Credentials with fewer rights, judged by Talos' and Kubernetes' own authorization. */
import { expect } from 'vitest';
import type { Scenario } from '../lab/scenario.ts';
import type { Lab } from '../lab/lab.ts';
import { READER_ROLE_TEXT } from '../../support/reader-access.ts';

export const limitedAccess: Scenario = {
  name: 'limited-access',
  title:
    "a reader's talosctl and kubectl read and cannot write, the admin's contexts stay current, and status, doctor and watch work read-only",
  on: {},
  isRealOnly: true,
  async run(lab) {
    const { real } = lab;
    const run = (line: string): Promise<string> => real.output('timeout', '30', ...line.split(' '));
    const contextOf = async (line: string): Promise<string> =>
      /context (\S+@\S+)/.exec((await lab.ichor(line)).text)?.[1] ?? '';
    const talosctl = `talosctl --nodes ${real.addressOf(lab.controlPlanes[0] ?? '')}`;

    const reader = `${talosctl} --context ${await contextOf('talosconfig --role os:reader')}`;
    const viewer = `kubectl --context ${await contextOf('kubeconfig --group viewers')}`;

    expect(await run(`${reader} services`)).toContain('etcd');
    await expect(run(`${reader} service kubelet restart`)).rejects.toThrow('not authorized');
    await expect(run(`${reader} get machineconfig`)).rejects.toThrow('not authorized');
    expect(await run(`${talosctl} get machineconfig`)).toContain('v1alpha1');

    await expect(run(`${viewer} get services`)).rejects.toThrow('forbidden');
    await run('kubectl create clusterrolebinding viewers-view --clusterrole view --group viewers');
    await lab.eventually(async () => expect(await run(`${viewer} get services`)).toContain('kubernetes'));
    await expect(run(`${viewer} create configmap written`)).rejects.toThrow('forbidden');
    await expect(run(`${viewer} get secrets`)).rejects.toThrow('forbidden');

    await run('kubectl delete clusterrolebinding viewers-view');

    await checkReadOnly(lab, run);
  },
};

const READER = '--talosconfig reader.talosconfig --kubeconfig reader.kubeconfig';

/** Follows the access guide. */
async function checkReadOnly(lab: Lab, run: (line: string) => Promise<string>): Promise<void> {
  const kubectl = 'kubectl --kubeconfig reader.kubeconfig';
  await lab.ichor('talosconfig --role os:reader --to reader.talosconfig');
  lab.writeFile('ichor-reader.yaml', READER_ROLE_TEXT);
  await run('kubectl apply -f ichor-reader.yaml');
  await run('kubectl -n kube-system create serviceaccount ichor-reader');
  await run(
    'kubectl create clusterrolebinding ichor-reader --clusterrole ichor-reader --serviceaccount kube-system:ichor-reader',
  );
  const token = (await run('kubectl -n kube-system create token ichor-reader --duration 8760h')).trim();
  lab.writeFile('reader.kubeconfig', await run('kubectl config view --minify --flatten'));
  await run(`${kubectl} config unset users`);
  await run(`${kubectl} config set-credentials ichor-reader --token ${token}`);
  await run(`${kubectl} config set-context --current --user ichor-reader`);
  await lab.eventually(() => run(`${kubectl} get nodes`));
  await expect(run(`${kubectl} get secrets`)).rejects.toThrow('forbidden');

  const status = (await lab.ichor(`status ${READER}`)).text;
  const doctor = (await lab.ichor(`doctor ${READER}`)).text;

  for (const text of [status, doctor]) {
    expect.soft(text.match(/these need the role os:admin/g), text).toHaveLength(1);
    expect.soft(text).not.toMatch(/not permitted|not authorized/);
  }

  expect.soft(doctor).toMatch(/may not read: admission; permissions;.* the health of the kubelets/);

  const watch = lab.start(`watch ${READER} --listen 127.0.0.1:0 --interval 2 --alert-after 10 --log-level debug`);
  const looks = (): number => watch.said().match(/"looked"/g)?.length ?? 0;
  await lab.eventually(async () => expect(looks()).toBeGreaterThanOrEqual(10), 120_000);
  const { text } = await watch.stop();
  expect.soft(text).toContain('"not-checked"');
  expect.soft(text).not.toMatch(/alert-firing|look-failed/);
  expect.soft([status, doctor, text].some((one) => one.includes(token))).toBe(false);

  await run('kubectl delete clusterrolebinding,clusterrole ichor-reader');
  await run('kubectl -n kube-system delete serviceaccount ichor-reader');
  lab.removeFiles('reader.talosconfig', 'reader.kubeconfig', 'ichor-reader.yaml');
}
