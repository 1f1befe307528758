/**
 * Words what only a person can do in Longhorn, for plans, waits and the doctor. No command deletes a replica of a volume that lacks a complete one
 * on a Ready disk. The commands follow the checks of longhorn-manager v1.12.0, webhook/resources/node/validator.go.
 */
import { counted } from '../../base/plural.ts';
import { shellWord } from '../../base/shell-word.ts';
import {
  isBroken,
  type Longhorn,
  type LonghornDisk,
  type ReplicaPlace,
  type ReplicatedVolume,
} from '../drain/longhorn.ts';

/** A sentence, and the commands that it introduces, each as a list of arguments. */
export interface CureStep {
  readonly lead: string;
  readonly commands: readonly (readonly string[])[];
}

export interface LonghornCure {
  readonly kind: 'broken-disk' | 'gone-node' | 'too-few-nodes';
  /** The name of Longhorn's Node. */
  readonly node?: string;
  readonly why: string;
  readonly steps: readonly CureStep[];
}

/** All that Longhorn does not repair by itself. */
export function longhornCures(longhorn: Longhorn): readonly LonghornCure[] {
  const { disks } = longhorn;
  const gone = new Set(disks.filter(({ isNodeGone }) => isNodeGone).map(({ node }) => node));

  return [
    ...disks.filter((disk) => isBroken(disk) && !disk.isNodeGone).map((disk) => brokenDiskCure(disk, longhorn)),
    ...[...gone].map((node) => goneNodeCure(node, longhorn)),
    ...replicaCountCures(longhorn),
  ];
}

/** Longhorn as it will be once the disks in these places are lost. */
export function afterLosing({ disks, volumes }: Longhorn, isLost: (place: ReplicaPlace) => boolean): Longhorn {
  const doubted = (volume: ReplicatedVolume): ReplicatedVolume => ({
    ...volume,
    replicas: volume.replicas.map((replica) => (isLost(replica) ? { ...replica, isInDoubt: true } : replica)),
  });
  return { disks, volumes: volumes.map(doubted) };
}

export function whyNotUsed({ path, node, notReady }: LonghornDisk): string {
  return `Longhorn cannot use ${path} of ${node}: "${notReady?.message}"`;
}

function brokenDiskCure(disk: LonghornDisk, longhorn: Longhorn): LonghornCure {
  return { kind: 'broken-disk', node: disk.node, why: whyNotUsed(disk), steps: registerSteps(disk, longhorn) };
}

/** A disk that is merely unmounted gets the same reason as a wiped one, so a replica may go only if its volume has a sound one elsewhere. */
export function registerSteps(
  disk: LonghornDisk,
  longhorn: Longhorn,
  when = `If ${disk.path} of ${disk.node} was wiped or replaced, and is mounted`,
): readonly CureStep[] {
  const set = (spec: object | null): readonly string[] =>
    patch(disk, 'nodes', [disk.node], { disks: { [disk.name]: spec } });
  return (
    keepSteps(`in ${disk.path} of ${disk.node}`, [disk], longhorn) ?? [
      {
        lead: `${when}, register it again. Repeat a command that Longhorn refuses while it syncs:`,
        commands: [set({ allowScheduling: false }), ...deleteReplicas([disk]), set(null)],
      },
      {
        lead: "Unless the Node's annotation has brought the disk back after a minute, add it:",
        commands: [set({ ...disk.spec, allowScheduling: true, evictionRequested: false })],
      },
    ]
  );
}

/** Longhorn deletes its Node by itself once the webhook allows that, but only at its next retry. */
export function goneNodeCure(node: string, longhorn: Longhorn, when = `If ${node} is gone for good`): LonghornCure {
  const own = longhorn.disks.filter((disk) => disk.node === node);
  const commands = [
    patch(own[0], 'nodes', [node], { allowScheduling: false }),
    ...deleteReplicas(own),
    [...kubectl(own[0]), 'delete', 'nodes.longhorn.io', node, '--ignore-not-found'],
  ];

  return {
    kind: 'gone-node',
    node,
    why: `Longhorn keeps ${node} after its Kubernetes Node is deleted`,
    steps: keepSteps(`of ${node}`, own, longhorn) ?? [{ lead: `${when}, remove it from Longhorn:`, commands }],
  };
}

/** By default, each replica of a volume needs a node of its own. A volume that has its replicas nevertheless is left out. */
export function replicaCountCures(
  { disks, volumes }: Longhorn,
  leaving: readonly string[] = [],
): readonly LonghornCure[] {
  const staying = disks.filter(({ node, isNodeGone }) => !isNodeGone && !leaving.includes(node));
  const nodes = new Set(staying.map(({ node }) => node));
  const short = volumes.filter(
    ({ wanted = 0, replicas, isIdle }) =>
      wanted > nodes.size &&
      replicas.filter(({ node }) => nodes.has(node)).length < wanted &&
      (isIdle !== true || staying.length < disks.length),
  );
  if (short.length === 0 || nodes.size === 0) return [];

  const ids = short.map(({ name, id = name }) => id);
  const lead = 'Give Longhorn a disk on another node, or lower the count:';

  return [
    {
      kind: 'too-few-nodes',
      why: `these Longhorn volumes want more replicas than ${counted(nodes.size, 'node')} can hold, so they stay degraded, which holds up every rolling change: ${namesOf(short)}`,
      steps: [{ lead, commands: [patch(disks[0], 'volumes', ids, { numberOfReplicas: nodes.size })] }],
    },
  ];
}

export function rebuildHint(volumes: readonly ReplicatedVolume[], [disk]: readonly LonghornDisk[]): string {
  const commands = volumes.map(({ name, id = name }) => patch(disk, 'volumes', [id], { offlineRebuilding: 'enabled' }));
  return stepsText([
    { lead: 'Start the applications, or let Longhorn rebuild their volumes while detached:', commands },
  ]);
}

/** The backticks keep a command on one line in a terminal. */
export function stepsText(steps: readonly CureStep[]): string {
  const line = (argv: readonly string[]): string => `\`${argv.map(shellWord).join(' ')}\``;
  return steps.map(({ lead, commands }) => [lead, ...commands.map(line)].join('\n    ')).join('\n');
}

/** Undefined if every volume on these disks has a complete replica on a Ready disk. */
function keepSteps(
  place: string,
  disks: readonly LonghornDisk[],
  { volumes }: Longhorn,
): readonly CureStep[] | undefined {
  const held = new Set(disks.flatMap(({ replicas }) => replicas.map(({ volume }) => volume)));
  const stranded = volumes.filter(
    ({ id = '', replicas }) => held.has(id) && replicas.every(({ isInDoubt }) => isInDoubt),
  );
  if (stranded.length === 0) return undefined;

  const lead = `Delete no replica ${place}: no other Ready disk has one of ${namesOf(stranded)}. Bring back a disk with that data. If there is none, replace the volume from a backup; \`ichor doctor\` then gives the commands.`;
  return [{ lead, commands: [] }];
}

function deleteReplicas(disks: readonly LonghornDisk[]): readonly (readonly string[])[] {
  const names = disks.flatMap(({ replicas }) => replicas.map(({ name }) => name));
  return names.length === 0 ? [] : [[...kubectl(disks[0]), 'delete', 'replicas.longhorn.io', ...names]];
}

function namesOf(volumes: readonly ReplicatedVolume[]): string {
  return volumes.map(({ name }) => name).join(', ');
}

function kubectl(disk: LonghornDisk | undefined): readonly string[] {
  return ['kubectl', '-n', disk?.namespace ?? 'longhorn-system'];
}

function patch(
  disk: LonghornDisk | undefined,
  plural: string,
  names: readonly string[],
  spec: object,
): readonly string[] {
  return [
    ...kubectl(disk),
    'patch',
    `${plural}.longhorn.io`,
    ...names,
    '--type',
    'merge',
    '-p',
    JSON.stringify({ spec }),
  ];
}
