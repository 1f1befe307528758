/** The clusters of the guides. The writer of `ichor init --discover` makes their files, so they have its layout and its current versions. */
import { proposalText } from '../../src/app/onboarding/proposal-file.ts';
import { proposeCluster, type NodeProposal } from '../../src/app/onboarding/proposal.ts';
import { recommendedRelease } from '../../src/catalog/versions.ts';
import type { Survey } from '../../src/observe/discovery/survey.ts';
import { fullVersion, type CniName } from '../../src/spec/template.ts';

/** A machine, with the name and role that its owner chooses when `init` asks. */
function node(name: string, host: number, serial: string, hardware: readonly string[] = []): NodeProposal {
  const address = `10.0.4.${100 + host}`;
  const machine: Survey = {
    address,
    subnet: '10.0.4.0/24',
    identity: {} as Survey['identity'],
    talos: fullVersion(recommendedRelease()),
    platform: 'metal',
    arch: 'amd64',
    isSecureBoot: false,
    disks: [],
    link: { name: 'eth0', mac: `00:23:24:00:00:${String(host).padStart(2, '0')}` } as Survey['link'],
    gateway: '10.0.4.1',
    nameservers: ['1.1.1.1'],
    timeservers: [],
    hardware,
    image: { extensions: [] },
  };
  const disk = { selector: { serial } } as NodeProposal['disk'];

  return { machine, name, role: name.startsWith('cp-') ? 'controlplane' : 'worker', address, disk, hardware };
}

function fileOf(nodes: readonly NodeProposal[], cni: CniName = 'flannel'): string {
  const machines = nodes.map(({ machine }) => machine);
  const options = { name: 'home', controlPlanes: 3, vip: '10.0.4.100', cni, usedDisks: 'none' } as const;
  return proposalText({ ...proposeCluster(machines, options), nodes });
}

const FIRST = node('cp-1', 1, 'S6Z1');
const PLANES = [FIRST, node('cp-2', 2, 'S6Z2'), node('cp-3', 3, 'S6Z3')];
const WORKER = node('w-1', 11, 'S6Z4');

export const GUIDE_CLUSTERS = {
  'one-node': fileOf([FIRST]),
  'one-node-cilium': fileOf([FIRST], 'cilium'),
  'one-node-and-gpu': fileOf([FIRST, node('gpu-1', 11, 'S6Z4', ['nvidia-production'])]),
  'two-nodes': fileOf([FIRST, WORKER]),
  'three-planes': fileOf(PLANES),
  'three-planes-and-spare': fileOf([...PLANES, node('spare', 4, 'S6Z9')]),
  'five-nodes': fileOf([...PLANES, WORKER, node('w-2', 12, 'S6Z5')], 'cilium'),
};
