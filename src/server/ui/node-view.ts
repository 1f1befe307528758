/** Builds a node's web view from its observation and on-demand details. */
import type { LogTail, MachineDetails } from '../../app/nodes/node-details.ts';
import { groupBy } from '../../base/node-names.ts';
import { causesOfPoll } from '../../app/watch/poll-results.ts';
import type { PollResult } from '../../app/watch/state.ts';
import {
  valueOf,
  type NodeFacts,
  type NodeObservation,
  type ServiceObservation,
} from '../../observe/facts/observation.ts';
import type { Badge, DiskView, Facts, LogView, NodeView, Note } from './model.ts';
import { causeNote, growthNotes } from './cluster-view.ts';
import { nodeUsage } from './usage-view.ts';

export function nodeView(result: PollResult, seen: NodeObservation, details: MachineDetails): NodeView {
  const { facts } = seen;
  const { memory } = details;

  return {
    hardware: hardwareOf(facts, details),
    software: softwareOf(facts, details),
    memory: memory && { totalBytes: memory.totalBytes, usedBytes: memory.totalBytes - memory.availableBytes },
    usage: nodeUsage(result, seen.node, details.load),
    links: (valueOf(facts.links) ?? [])
      .filter(({ physical }) => physical)
      .map(({ name, mac, up }) => ({ name, mac, word: up ? 'up' : 'down', tone: up ? 'good' : 'idle' })),
    disks: disksOf(facts, details),
    services: (valueOf(facts.services) ?? []).map((one) => ({
      id: one.id,
      message: one.message ?? '',
      ...serviceBadge(one),
    })),
    notes: [
      ...causesOfPoll(result)
        .filter(({ nodes }) => nodes.includes(seen.node))
        .map(causeNote),
      ...growthNotes(result, seen.node),
      ...details.unread.map((text): Note => ({ tone: 'warning', text })),
    ],
  };
}

function nonEmptyFacts(facts: Readonly<Record<string, string | undefined>>): Facts {
  return Object.entries(facts).flatMap(([label, value]) =>
    value === undefined || value === '' ? [] : [[label, value] as const],
  );
}

function hardwareOf(facts: NodeFacts, { system, processors = [], version }: MachineDetails): Facts {
  const identity = valueOf(facts.identity);
  const { manufacturer: maker = '', productName: product = '' } = system ?? {};

  // SMBIOS lists empty sockets too.
  const models = groupBy(
    processors.filter(({ cores }) => cores > 0),
    ({ model, cores, threads }) => `${model}, ${cores} cores${threads > cores ? `, ${threads} threads` : ''}`,
  );

  return nonEmptyFacts({
    Model: product.startsWith(maker) ? product : `${maker} ${product}`.trim(),
    'Serial number': identity?.serial,
    UUID: identity?.uuid,
    Architecture: version?.arch,
    Processor: [...models].map(([text, { length }]) => (length === 1 ? text : `${length} × ${text}`)).join('\n'),
  });
}

function softwareOf(facts: NodeFacts, { version }: MachineDetails): Facts {
  const registered = valueOf(facts.kubernetesNode);
  return nonEmptyFacts({
    Talos: [valueOf(facts.talos) ?? [], version?.platform || [], valueOf(facts.stage)?.stage ?? []].flat().join(', '),
    Kubernetes: registered ? [registered.kubelet, registered.why ?? []].flat().join(', ') : undefined,
    Addresses: valueOf(facts.addresses)?.join(', '),
    Extensions: valueOf(facts.extensions)?.join(', '),
    Schematic: valueOf(facts.schematic),
    Taints: registered?.taints?.join(', '),
  });
}

function serviceBadge({ state, health }: ServiceObservation): Badge {
  const word = state.toLowerCase();
  if (word === 'running') return health === 'unhealthy' ? { word: 'unhealthy', tone: 'bad' } : { word, tone: 'good' };
  return { word, tone: word === 'failed' ? 'bad' : word === 'finished' || word === 'skipped' ? 'idle' : 'warning' };
}

const SYSTEM_PARTITION_LABEL = /^(EFI|BIOS|BOOT|META|STATE|IMAGECACHE)$/;

function disksOf(facts: NodeFacts, { partitions = [], mounts = [] }: MachineDetails): readonly DiskView[] {
  const volumes = valueOf(facts.volumes) ?? [];
  const disks = (valueOf(facts.disks) ?? []).filter(({ name, sizeBytes }) => sizeBytes > 0 && !/^loop\d/.test(name));

  return disks.map(({ name, devPath, sizeBytes, model, serial, transport }) => {
    const own = partitions
      .filter(({ parent }) => parent === name)
      .toSorted((left, right) => left.partitionIndex - right.partitionIndex);

    // A file system or a storage system may occupy the whole disk, without a partition table.
    const whole = partitions.filter((one) => one.name === name && one.content !== '' && one.content !== 'gpt');
    return {
      path: devPath,
      description: [model, transport, serial].filter(Boolean).join(' · '),
      sizeBytes,
      isSystem: valueOf(facts.systemDisk)?.devPath === devPath,
      parts: (own.length > 0 ? own : whole).map((partition) => {
        const volume = volumes.find(({ location }) => location === partition.devPath);
        const label =
          volume?.id ?? (partition.partitionLabel || partition.label || partition.content || partition.name);
        const mount = mounts.find(
          ({ filesystem, mountedOn }) => filesystem === partition.devPath || mountedOn === volume?.mountedAt,
        );

        return {
          label,
          kind:
            label === 'EPHEMERAL'
              ? 'ephemeral'
              : SYSTEM_PARTITION_LABEL.test(label)
                ? 'system'
                : volume === undefined
                  ? 'other'
                  : 'volume',
          sizeBytes: partition.sizeBytes,
          use: mount && { usedBytes: mount.sizeBytes - mount.availableBytes, totalBytes: mount.sizeBytes },
          mountedAt: mount?.mountedOn,
        };
      }),
    };
  });
}

export function logView({ logs: { ids, containers }, id, lines }: LogTail): LogView {
  return {
    logs: [
      ...ids.map((own) => ({ id: own, label: own })),
      ...containers.map((one) => ({ id: one.id, label: `${one.pod}: ${one.name}${one.isRunning ? '' : ' (ended)'}` })),
    ],
    shown: id,
    lines,
  };
}
