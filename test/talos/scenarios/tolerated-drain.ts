/** The only worker goes down, and the pods that tolerate the control plane's taint move there first. */
import { expect } from 'vitest';
import { at, dnsNodes, listAt } from '../lab/facts.ts';
import type { Lab } from '../lab/lab.ts';
import type { Scenario } from '../lab/scenario.ts';

const DNS_PODS = '/api/v1/namespaces/kube-system/pods?labelSelector=k8s-app%3Dkube-dns';

export const toleratedDrain: Scenario = {
  name: 'tolerated-drain',
  title: 'CoreDNS leaves the only worker before that is reset, always has a ready pod, and is spread again afterwards',
  on: { controlPlanes: 1, workers: 1 },
  async run(lab) {
    expect(await dnsNodes(lab)).toEqual(['cp-1', 'w-1']);

    const reset = await keepingDns(lab, 'reset w-1 --yes --confirm erase:w-1');

    expect(reset).not.toMatch(/down until it is back:.*coredns/);
    expect(await placesOfDnsPods(lab)).toEqual(['cp-1', 'cp-1']);

    const apply = await keepingDns(lab, 'apply --yes');

    expect(await dnsNodes(lab)).toEqual(['cp-1', 'w-1']);
    expect(apply).not.toContain('dns-on-one-node');
  },
};

/** Runs a command, demands a ready DNS pod every second meanwhile, and returns what the command said. */
async function keepingDns(lab: Lab, words: string): Promise<string> {
  const command = lab.ichor(words);
  const ended = command.then(() => true).catch(() => true);

  do expect(await dnsNodes(lab), `Nodes with a ready DNS pod during ichor ${words}`).not.toEqual([]);
  while (!(await Promise.race([ended, lab.wait(1_000)])));

  return (await command).text;
}

/** Includes pods that are not ready, so that one which has stopped with its node shows. */
async function placesOfDnsPods({ witness }: Lab): Promise<readonly unknown[]> {
  return listAt(await witness.get(DNS_PODS), 'items').map((pod) => at(pod, 'spec', 'nodeName'));
}
