/** `ichor init`: a first cluster file, ready to be filled in. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { outputFlag, type OutputFlags } from '../flags.ts';

export interface InitFlags extends OutputFlags {
  readonly name: string;
  readonly controlPlanes: number;
  readonly workers: number;
  readonly subnet?: string;
  readonly gateway?: string;
  readonly vip?: string;
  readonly talos?: string;
  readonly kubernetes?: string;
  readonly print: boolean;
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 0 || count > 1000) throw new Error(`expected a whole number, got "${text}"`);
  return count;
}

const optionalText = (brief: string, placeholder: string) =>
  ({ kind: 'parsed', parse: String, brief, optional: true, placeholder }) as const;

export const initCommand = buildCommand<InitFlags, [string?], IchorContext>({
  loader: async () => (await import('./init.run.ts')).runInit,
  parameters: {
    flags: {
      name: { kind: 'parsed', parse: String, brief: 'Name of the cluster', default: 'homelab', placeholder: 'NAME' },
      controlPlanes: {
        kind: 'parsed',
        parse: parseCount,
        brief: 'How many control planes',
        default: '3',
        placeholder: 'N',
      },
      workers: { kind: 'parsed', parse: parseCount, brief: 'How many workers', default: '0', placeholder: 'N' },
      subnet: optionalText('The subnet of the machines', 'CIDR'),
      gateway: optionalText('Its gateway (default: the first address)', 'IP'),
      vip: optionalText('A free address in the subnet, as the VIP of the Kubernetes API', 'IP'),
      talos: optionalText('Talos version (default: the newest that this Ichor knows)', 'vX.Y.Z'),
      kubernetes: optionalText('Kubernetes version (default: that of this Talos)', 'vX.Y.Z'),
      print: { kind: 'boolean', brief: 'Print it instead of writing a file', default: false },
      ...outputFlag,
    },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The file to write', parse: String, optional: true, placeholder: 'cluster.yaml' }],
    },
  },
  docs: docsOf(
    BRIEFS.init,
    'It never overwrites a file. The first line makes editors validate and complete the file.',
    'Next, fill in MAC addresses and disks; `ichor discover` lists them. Then run `ichor check`, `ichor secrets generate` and `ichor apply`.',
  ),
});
