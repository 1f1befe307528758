/** `ichor talosctl` and `ichor kubectl`: run these tools with the cluster's credentials. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, worldFlag, type FileFlags, type WorldFlags } from '../flags.ts';
import { TEMPORARY_CREDENTIALS } from '../shared-help.ts';

export interface ProgramFlags extends FileFlags, WorldFlags {}

export const talosctlCommand = buildCommand<ProgramFlags, string[], IchorContext>({
  loader: async () => (await import('./talosctl.run.ts')).runTalosctl,
  parameters: {
    flags: { ...fileFlag, ...worldFlag },
    aliases: { f: 'file' },
    positional: {
      kind: 'array',
      parameter: {
        brief: 'The node, followed by -- and the arguments for talosctl',
        parse: String,
        placeholder: 'NODE -- ARGUMENT',
      },
      minimum: 1,
    },
  },
  docs: docsOf(
    BRIEFS.talosctl,
    'Ichor runs the talosctl on your PATH.',
    TEMPORARY_CREDENTIALS,
    'The reboot, shutdown, rollback, reset, upgrade and bootstrap commands are refused. Use Ichor’s own commands, which check the other nodes first.',
    'Ichor returns talosctl’s exit code. It exits with 1 if the node or talosctl is not found, and with 4 if the command is refused.',
  ),
});

export const kubectlCommand = buildCommand<ProgramFlags, string[], IchorContext>({
  loader: async () => (await import('./talosctl.run.ts')).runKubectl,
  parameters: {
    flags: { ...fileFlag, ...worldFlag },
    aliases: { f: 'file' },
    positional: {
      kind: 'array',
      parameter: { brief: 'Arguments for kubectl, after --', parse: String, placeholder: '-- ARGUMENT' },
    },
  },
  docs: docsOf(
    BRIEFS.kubectl,
    'Ichor runs the kubectl on your PATH. If the endpoint is down, it connects to a reachable control plane.',
    TEMPORARY_CREDENTIALS,
    'Ichor returns kubectl’s exit code, or 1 if kubectl is not found.',
  ),
});
