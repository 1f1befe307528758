/** Words the ways to renew a failing service, from the mildest to the one that erases, each with its cost on this cluster. */
import { majorityOf } from '../../base/majority.ts';
import type { Evidence, NodeEvidence } from '../evidence.ts';
import { membersOf } from '../facts.ts';
import { isNewer } from '../newer-versions.ts';
import { conditional, inspect, type RemedyCommand } from '../remedy.ts';
import type { Problem } from '../rule.ts';
import { controlPlaneEvidence } from '../search.ts';
import { listed } from './undo.ts';

type Parts = readonly (string | RemedyCommand)[];

/** What etcd loses with the node. `needed` also stands for a quorum that is unknown. */
type Standing = 'worker' | 'alone' | 'spare' | 'needed';

interface Renewal {
  readonly service: string;
  readonly node: NodeEvidence;
  readonly standing: Standing;
  readonly isOnlyNode: boolean;
}

/** The errors of an empty or truncated executable, as after a power cut. A restart does not fix them. */
const DAMAGED = /exec format error|invalid ELF header|file too short/;

/** Names one node only, even if several fail: the costs hold only while the others stay as they are. */
export function renewalOf(problem: Problem, evidence: Evidence): Parts {
  const [{ rule, renews: service = rule.renews, node: name, evidence: lines }] = problem;
  const node = evidence.nodes.find((one) => one.name === name);
  if (service === undefined || node === undefined) return [];
  if (!evidence.sources.includes('logs'))
    return [' ', inspect('ichor doctor'), ` lists the ways to repair ${service}, and their impact.`];

  const renewal = { service, node, standing: standingOf(node, evidence), isOnlyNode: evidence.nodes.length === 1 };
  const isDamaged = hasImage(service) && lines.some((line) => DAMAGED.test(line));
  const ways = [
    ...(isDamaged ? [] : [restart(renewal), reboot(renewal)]),
    pullAgain(renewal, isDamaged),
    wipe(renewal),
  ];

  return [
    isDamaged ? ' Its image is damaged, or is for another CPU architecture.' : '',
    problem.some((one) => one.node !== name) ? ' It fails on several nodes, so a shared cause is likely.' : '',
    ` If no setting is at fault, try these steps in order until ${service} works on ${node.name}.`,
    ...ways.filter((way) => way.length > 0).flatMap((way, index) => [` (${index + 1}) `, ...way]),
  ];
}

function standingOf(node: NodeEvidence, evidence: Evidence): Standing {
  if (!node.isControlPlane) return 'worker';

  const planes = controlPlaneEvidence(evidence);
  if (planes.length === 1) return 'alone';

  const voters = membersOf(evidence).filter(({ learner }) => !learner);
  const others = planes.filter(
    ({ name, facts: { etcd } }) => name !== node.name && etcd?.kind === 'member' && etcd.healthy && !etcd.self.learner,
  );

  return others.length >= majorityOf(voters.length) ? 'spare' : 'needed';
}

/** containerd and the extensions are part of Talos' own image. */
function hasImage(service: string): boolean {
  return service === 'etcd' || service.startsWith('kube');
}

/** The Talos API restarts only the kubelet and extension services. A new kubelet starts a crashed static pod without the back-off. */
function restart({ service, node }: Renewal): Parts {
  if (!/^(kube|ext-)/.test(service)) return [];
  const id = service.startsWith('kube') ? 'kubelet' : service;
  return ['Run ', conditional('ichor talosctl', node.name, '--', 'service', id, 'restart'), '. Pods keep running.'];
}

const ETCD_COSTS: Readonly<Record<Standing, string>> = {
  worker: '',
  alone: ' The Kubernetes API is down too, since this is the only control plane.',
  spare: ' etcd keeps its quorum.',
  needed: ' etcd has no quorum without this node, so Ichor may refuse.',
};

function rebootCommand({ node, standing }: Renewal): RemedyCommand {
  return {
    ...conditional('ichor reboot', node.name),
    ...(standing === 'alone' && { confirm: [`reboot:${node.name}`] }),
  };
}

function rebootCost({ standing, isOnlyNode }: Renewal): string {
  const pods = isOnlyNode ? 'All pods are down until the node is back.' : 'Its pods move or wait for it.';
  return `${pods}${ETCD_COSTS[standing]}`;
}

function reboot(renewal: Renewal): Parts {
  return ['Run ', rebootCommand(renewal), `. ${rebootCost(renewal)}`];
}

/** Talos removes images from 1.13 on. The layers stay while any name refers to them. */
function pullAgain(renewal: Renewal, isFirstReboot: boolean): Parts {
  const { service, node } = renewal;
  if (!hasImage(service) || isNewer('v1.13.0', node.facts.talos ?? node.wanted.talos)) return [];

  const namespace = ['--namespace', service.startsWith('kube-') ? 'cri' : 'system'];
  return [
    'Pull its image again: run ',
    conditional('ichor talosctl', node.name, '--', 'image', 'remove', ...namespace, 'IMAGE'),
    ' for each name with its digest in ',
    inspect('ichor talosctl', node.name, '--', 'image', 'list', ...namespace),
    ', then ',
    rebootCommand(renewal),
    `. The registry must be reachable.${isFirstReboot ? ` ${rebootCost(renewal)}` : ''}`,
  ];
}

/** Gives no consent, so that the user sees the reset's own list of losses first. */
function wipe({ service, node, standing }: Renewal): Parts {
  if (standing === 'needed')
    return [
      'Do not wipe EPHEMERAL until the other control planes have quorum without this node. If etcd is lost, run ',
      conditional('ichor restore FILE'),
      ', which loses all changes since that backup.',
    ];

  if (standing === 'alone')
    return [
      'Wipe EPHEMERAL only with a backup, since it has the only copy of etcd: run ',
      conditional('ichor backup'),
      ', ',
      conditional('ichor reset', node.name, '--no-graceful'),
      ' and ',
      conditional('ichor restore FILE'),
      `. ${lossOf(node)}`,
    ];

  // A drain needs the kubelet and containerd, and only a running member can leave etcd.
  const flags = /^(kubelet|cri|etcd)$/.test(service) ? ['--no-graceful'] : [];
  return [
    'Run ',
    conditional('ichor reset', node.name, 'EPHEMERAL', ...flags),
    ', then ',
    conditional('ichor apply'),
    `. ${lossOf(node)}${standing === 'spare' ? ' etcd gets its data back from the other members.' : ''}`,
  ];
}

function lossOf({ dataOnEphemeral: data }: NodeEvidence): string {
  if (data === undefined) return 'That erases images, logs and any PVCs on EPHEMERAL. Ichor could not list the PVCs.';
  return data.length === 0
    ? 'That erases images and logs. No PVC is lost.'
    : `That erases images, logs and the data of ${listed(data)}.`;
}
