/** `ichor outdated`: newer versions of Talos, Kubernetes and the add-ons. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import {
  fileFlag,
  outputFlag,
  talosconfigFlags,
  worldFlag,
  type FileFlags,
  type OutputFlags,
  type TalosconfigFlags,
  type WorldFlags,
} from '../flags.ts';

export interface OutdatedFlags extends FileFlags, TalosconfigFlags, OutputFlags, WorldFlags {
  readonly write: boolean;
  readonly patch: boolean;
  readonly offline: boolean;
}

export const outdatedCommand = buildCommand<OutdatedFlags, string[], IchorContext>({
  loader: async () => (await import('./outdated.run.ts')).runOutdated,
  parameters: {
    flags: {
      ...fileFlag,
      ...talosconfigFlags,
      write: { kind: 'boolean', brief: 'Write the newest compatible versions into the file', default: false },
      patch: { kind: 'boolean', brief: 'Consider only patch releases as updates', default: false },
      offline: {
        kind: 'boolean',
        brief: 'Use only previously known versions, without network access or secrets',
        default: false,
      },
      ...worldFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', o: 'output' },
    positional: {
      kind: 'array',
      parameter: {
        parse: String,
        brief: 'The components to check: talos, kubernetes, or an add-on such as cilium',
        placeholder: 'COMPONENT',
      },
    },
  },
  docs: docsOf(
    BRIEFS.outdated,
    'For each component, Ichor shows the running version, the version in the cluster file, the newest patch release, and the newest version that is compatible with the other components. The cluster is never changed.',
    'If the cluster is reachable, Ichor also checks whether anything blocks the newest patch release or the next minor version of Talos and Kubernetes. With --talosconfig, no cluster file is needed and no secrets are stored.',
    'Exit code 0: no update is known, or --write has run. 2: there are updates. 4: the new versions would make this or another cluster file invalid.',
  ),
});
