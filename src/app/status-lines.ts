/** Lines of `ichor status` that are no health condition: a cause, and the command that fixes it. They do not change the exit code. */
import type { Observation } from '../observe/facts/observation.ts';
import type { Cluster } from '../spec/model.ts';
import type { SecretsBundle } from '../talos/secrets-bundle.ts';
import { oldBackup } from './backup-age.ts';
import type { Host } from './host.ts';
import type { Surroundings } from './surroundings.ts';
import { messageOf } from '../base/errors.ts';
import { powerLines } from './power-lines.ts';

export interface StatusLine {
  readonly severity: 'problem' | 'warning';
  /** A whole sentence: `The newest backup is 9 days old (wanted: 1 day).` */
  readonly text: string;
  /** Printed below it: `ichor backup`. */
  readonly fix?: string | undefined;
  /** The node that it is about; the line is left out when `--node` selects others. */
  readonly node?: string;
  /** Why that node does not answer: `powered off`. It fills the column STATE, and the line replaces the general one about the node. */
  readonly state?: string;
}

export interface StatusFacts {
  readonly host: Host;
  readonly cluster: Cluster;
  readonly surroundings: Surroundings;
  readonly bundle: SecretsBundle;
  readonly observation: Observation;
}

export type StatusSource = (facts: StatusFacts) => readonly StatusLine[] | Promise<readonly StatusLine[]>;

/** By what they check, in words that fit `Ichor could not check …`. */
const SOURCES = {
  'the age of the newest backup': oldBackup,
  'the virtual machines': stoppedMachines,
  'the power of the machines': powerLines,
  'the certificates': async (facts) => (await import('./certificates.ts')).certificateLines(facts),
} satisfies Record<string, StatusSource>;

/** A source that fails becomes a warning, and hides none of the others. `own`: in place of those whose facts the caller has read already. */
export async function statusLines(
  facts: StatusFacts,
  own: Partial<Record<keyof typeof SOURCES, StatusSource>> = {},
): Promise<readonly StatusLine[]> {
  const lines = Object.entries({ ...SOURCES, ...own }).map(async ([what, source]): Promise<readonly StatusLine[]> => {
    try {
      return await source(facts);
    } catch (reason) {
      facts.host.signal.throwIfAborted();
      return [{ severity: 'warning', text: `Ichor could not check ${what}: ${messageOf(reason)}.` }];
    }
  });
  return (await Promise.all(lines)).flat();
}

function stoppedMachines({ observation }: StatusFacts): readonly StatusLine[] {
  return observation.nodes.flatMap(({ node, reached, facts: { virtualMachine } }) => {
    const machine = virtualMachine.kind === 'read' ? virtualMachine.value : null;
    if (reached.kind !== 'unreachable' || machine === null) return [];
    const about = { severity: 'problem', node, fix: 'ichor apply' } as const;
    if (machine.kind !== 'there') return { ...about, state: 'no VM', text: `${node} has no VM in Proxmox.` };
    if (!machine.isOurs || machine.isRunning) return [];
    return { ...about, state: 'powered off', text: `${node} is powered off (Proxmox VM ${machine.vmid}).` };
  });
}
