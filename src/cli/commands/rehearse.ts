/** `ichor rehearse`: brings the cluster file up on simulated machines. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, verboseFlag, type VerboseFlags, type FileFlags, type OutputFlags } from '../flags.ts';

export interface RehearseFlags extends FileFlags, OutputFlags, VerboseFlags {
  readonly speed: number;
  readonly seed: string;
  readonly ui: boolean;
}

export function parseSpeed(text: string): number {
  const speed = Number(text.replace(/^[x×]/, ''));
  if (!Number.isFinite(speed) || speed < 0.1 || speed > 1000)
    throw new Error(`expected a number from 0.1 to 1000, got "${text}"`);
  return speed;
}

export const rehearseCommand = buildCommand<RehearseFlags, [string?], IchorContext>({
  loader: async () => (await import('./rehearse.run.ts')).runRehearse,
  parameters: {
    flags: {
      ...fileFlag,
      speed: {
        kind: 'parsed',
        parse: parseSpeed,
        brief: 'Simulation speed, as a multiple of real time',
        default: '15',
        placeholder: 'N',
      },
      seed: {
        kind: 'parsed',
        parse: String,
        brief: 'Random seed; the same seed generates the same machines',
        default: 'ichor',
        placeholder: 'TEXT',
      },
      ui: { kind: 'boolean', brief: 'Also show the rehearsal in the web view, until stopped', default: false },
      ...verboseFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'The cluster file', parse: String, optional: true, placeholder: 'cluster.yaml' }],
    },
  },
  docs: docsOf(
    BRIEFS.rehearse,
    'Ichor starts a simulated machine for each node, and runs `ichor apply` against them with temporary secrets. Nothing on your network is touched, and no files are left behind.',
  ),
});
