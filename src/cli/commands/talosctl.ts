/** `ichor talosctl` and `ichor kubectl`: run these tools with the cluster's credentials. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, worldFlag, type FileFlags, type WorldFlags } from '../flags.ts';

export interface ProgramFlags extends FileFlags, WorldFlags {}

const CREDENTIALS =
  'The credentials are in a file that only you can read, in memory where possible. The file is removed when the program ends.';

export const talosctlCommand = buildCommand<ProgramFlags, string[], IchorContext>({
  loader: async () => (await import('./talosctl.run.ts')).runTalosctl,
  parameters: {
    flags: { ...fileFlag, ...worldFlag },
    aliases: { f: 'file' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'The node, then --, then the arguments of talosctl',
        parse: String,
        placeholder: 'NODE -- ARGUMENT',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    BRIEFS.talosctl,
    'It runs the talosctl on your PATH.',
    CREDENTIALS,
    'It refuses reboot, shutdown, rollback, reset, upgrade and bootstrap. Use Ichor’s commands, which check the other nodes first.',
    'Exit code: that of talosctl. 1: there is no such node, or no talosctl. 4: refused.',
  ),
});

export const kubectlCommand = buildCommand<ProgramFlags, string[], IchorContext>({
  loader: async () => (await import('./talosctl.run.ts')).runKubectl,
  parameters: {
    flags: { ...fileFlag, ...worldFlag },
    aliases: { f: 'file' },
    positional: {
      kind: 'array',
      parameter: { brief: '--, then the arguments of kubectl', parse: String, placeholder: '-- ARGUMENT' },
    },
  },
  docs: docsOf(
    BRIEFS.kubectl,
    'It runs the kubectl on your PATH. If the endpoint is down, it uses a reachable control plane.',
    CREDENTIALS,
    'Exit code: that of kubectl. 1: there is no kubectl.',
  ),
});
