/** The line that asks a person to restart or wipe a container, which Talos cannot do itself. */
import type { ManualTask } from '../shared/run.ts';

const FOLDERS = { STATE: '/system/state', EPHEMERAL: '/var' } as const;
const VOLUMES = ['STATE', 'EPHEMERAL'] as const;

export function renderManualStep(node: string, { action, wipe }: ManualTask): string {
  const erasures = VOLUMES.filter((name) => wipe.includes(name)).map((name) => `empty its ${FOLDERS[name]}`);
  return [`BY HAND: stop the container ${node}`, ...erasures, ...(action === 'restart' ? ['start it'] : [])].join(', ');
}

export function parseManualStep(line: string): (ManualTask & { readonly node: string }) | undefined {
  const node = /^BY HAND: stop the container ([^,]+)/.exec(line)?.[1];
  if (node === undefined) return undefined;

  return {
    node,
    action: line.endsWith(', start it') ? 'restart' : 'stop',
    wipe: VOLUMES.filter((name) => line.includes(FOLDERS[name])),
  };
}
