/** What a machine reports of its mounts, pressure and disks' health. All is well unless a fault says otherwise. */
import type { MachineFault } from '../faults.ts';
import { presentDisks } from './disk-selector.ts';
import type { ResourceDraft, RunningView } from './resources/resource.ts';
import { textAt } from './tree.ts';
import { locationOf, volumeViews } from './volume-views.ts';

type FaultOf<Kind> = Extract<MachineFault, { readonly kind: Kind }>;

export type InjectedVital = FaultOf<'kernel-log' | 'pressure' | 'mount' | 'smart-fails'>;

export type VitalFault = InjectedVital & { readonly since: number };

type SimulatedMount = Omit<FaultOf<'mount'>, 'kind' | 'growthPerMinute'>;

function faultsOf<Kind extends VitalFault['kind']>({ machine }: RunningView, kind: Kind) {
  return (machine.vitalFaults ?? []).filter((fault): fault is VitalFault & FaultOf<Kind> => fault.kind === kind);
}

export function injectedKernelLines(view: RunningView): readonly string[] {
  return faultsOf(view, 'kernel-log').map(
    ({ line, since }) => `kern: warning: [${new Date(Math.max(since, view.run.startedAt)).toISOString()}]: ${line}`,
  );
}

export function mountsOf(view: RunningView): readonly SimulatedMount[] {
  const root = { source: '/dev/loop0', path: '/', sizeBytes: 80_000_000, usedBytes: 80_000_000 - 4_096 };

  // No pod writes files here, so a tenth of each file system counts as used.
  const volumes = volumeViews(view.machine).flatMap((volume) => {
    const { phase, target: path, size: sizeBytes = 0 } = volume;
    const source = locationOf(volume);
    if (phase !== 'ready' || source === undefined || path?.startsWith('/var') !== true) return [];

    return { source, path, sizeBytes, usedBytes: Math.ceil(sizeBytes / 10) };
  });
  const injected = faultsOf(view, 'mount').map(({ since, growthPerMinute = 0, ...mount }) => {
    const usedBytes = mount.usedBytes + Math.round((growthPerMinute * (view.now - since)) / 60_000);

    return { ...mount, usedBytes: Math.min(usedBytes, mount.sizeBytes) };
  });

  return [...new Map([root, ...volumes, ...injected].map((mount) => [mount.path, mount])).values()];
}

export function vitalFiles(view: RunningView): readonly (readonly [path: string, content: string])[] {
  const lines = mountsOf(view).map(
    ({ source, path, state }, index) =>
      `${index + 20} 1 8:${index} / ${path} rw,relatime shared:1 - xfs ${source} ${state === 'read-only' ? 'ro' : 'rw'}\n`,
  );

  return [
    ['/proc/self/mountinfo', lines.join('')],
    ['/proc/pressure/memory', pressureFile(view, 'memory')],
    ['/proc/pressure/io', pressureFile(view, 'io')],
  ];
}

/** The kernel's figures are exponential moving averages. */
function pressureFile(view: RunningView, resource: 'memory' | 'io'): string {
  const { percent = 0, since = 0 } = faultsOf(view, 'pressure').findLast((fault) => fault.resource === resource) ?? {};
  const averages = [10, 60, 300].map(
    (seconds) => `avg${seconds}=${(percent * (1 - Math.exp((since - view.now) / 1000 / seconds))).toFixed(2)}`,
  );

  return ['some', 'full'].map((line) => `${line} ${averages.join(' ')} total=0\n`).join('');
}

export function smartStatuses(view: RunningView): readonly ResourceDraft[] {
  const documents = view.run.config?.facts.documents ?? [];
  if (!documents.some((document) => textAt(document, 'kind') === 'DiskSMARTConfig')) return [];

  return presentDisks(view.machine).map(({ name }) => {
    const message = faultsOf(view, 'smart-fails').findLast(({ disk }) => disk === name)?.message;
    const spec = { dev_path: `/dev/${name}`, dev_type: 'sata', healthy: message === undefined, message };

    return { id: name, owner: 'block.SMARTStatusController', spec };
  });
}
