/** The moves that break something for pods, which Ichor must notice. They need real packets and controllers. */
import { expect } from 'vitest';
import { SITE } from '../cluster/site.ts';
import { volumeUser } from '../lab/application/objects.ts';
import type { Lab } from '../lab/lab.ts';
import { patchNode, type Move } from './move.ts';

const APPLY = 'apply --yes';

export const POD_FAULTS: Readonly<Record<string, Move>> = {
  async 'an edit that breaks DNS for new pods is taken back'(lab, node) {
    const base = lab.file;
    // The name server makes it a change of the network, which is probed.
    lab.edit((file) => (file.network['nameservers'] = SITE.nameservers.slice(0, 1)));
    patchNode(lab, node, { machine: { kubelet: { clusterDNS: ['10.96.0.99'] } } });
    const run = lab.start(APPLY);
    await run.says(/step-started: .*after the change/);
    const [{ code, text }, verdict] = await Promise.all([run.ended, lab.application.check().catch(String)]);
    lab.write(base);

    expect(code, text).toBe(3);
    expect(text).toMatch(/step-failed: .*(DNS|resolve)/);
    expect(verdict).toContain(node);
    expect(lab.takeReverts()).toEqual([expect.stringContaining('clusterDNS')]);
    await lab.ichor(APPLY);
  },
  async 'status notices that CoreDNS is gone'(lab) {
    const coredns = (...words: string[]) => lab.witness.kubectl('-n', 'kube-system', ...words, 'deployment/coredns');
    await coredns('scale', '--replicas=0');
    await expectAlarm(lab, /DNS/).finally(() => coredns('scale', '--replicas=2'));
    await coredns('rollout', 'status');
  },
  async 'status notices dead name servers'(lab, node) {
    const routes = (verb: string) =>
      Promise.all(SITE.nameservers.map((ip) => lab.real.inNetworkOf(node, 'ip', 'route', verb, ip, 'dev', 'lo')));
    await routes('add');
    await expectAlarm(lab, /name server/).finally(() => routes('del'));
  },
};

/** These run on the single node that the other moves leave. */
export const POD_FAULTS_ALONE: Readonly<Record<string, Move>> = {
  async 'the only node reboots with a volume that does not detach'(lab) {
    const kubectl = (words: string) => lab.real.output('kubectl', '-n', 'default', ...words.split(' '));
    const attachment = async () => (await kubectl('get volumeattachments -o name')).trim();
    const hold = async (finalizers: string[]) =>
      kubectl(`patch ${await attachment()} --type merge -p ${JSON.stringify({ metadata: { finalizers } })}`);
    lab.writeFile('photos.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items: volumeUser('photos') }));
    await kubectl('apply -f photos.json');
    await lab.eventually(async () => expect(await attachment()).not.toBe(''));
    await hold(['lab.test/attached']);
    const pod = (await kubectl('get pods -l app=photos -o name')).trim();

    const { text } = await lab.ichor('reboot cp-1 --yes --confirm reboot:cp-1');

    await lab.eventually(() => hold([]));
    const pods = await kubectl('get pods -o name');
    await kubectl('delete --wait=false -f photos.json');
    expect(text).toMatch(/continuing, although.*default\/photos is still attached/);
    expect(pods).not.toContain(pod);
  },
  async 'a new token issuer fails its run, and status names the refused pods'(lab) {
    const issuer = { issuerURL: 'https://id.example.org' };
    const extraArgs = { 'service-account-issuer': issuer.issuerURL };
    const patch = lab.file.talos.includes('1.13.')
      ? { cluster: { apiServer: { extraArgs } } }
      : { apiVersion: 'v1alpha1', kind: 'KubeServiceAccountConfig', issuer };

    // This move is about a fault that stays.
    lab.edit((file) => delete file['limits']);
    patchNode(lab, 'cp-1', patch);
    lab.application.allow('outage', 'lost-tokens');

    try {
      await lab.ichor(`${APPLY} --confirm interrupt:cp-1`, 3);
      await expectAlarm(lab, /refuses the tokens/);
    } finally {
      await lab.witness.kubectl('-n', 'kube-system', 'rollout', 'restart', 'daemonsets,deployments');
    }

    // A restarted kube-proxy 1.33.4 keeps the emptied nftables chain of the API's endpoint.
    await lab.ichor('reboot cp-1 --yes --confirm reboot:cp-1');
    await lab.ichor(APPLY);
  },
};

async function expectAlarm(lab: Lab, cause: RegExp): Promise<void> {
  await lab.wait(10_000);
  expect((await lab.ichor('status', 3)).text.replaceAll(/\s+/g, ' ')).toMatch(cause);
}
