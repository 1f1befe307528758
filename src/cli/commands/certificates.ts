/** `ichor certificates`: when every certificate expires. */
import { buildCommand } from '@stricli/core';
import { BRIEFS } from '../commands.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';
import { fileFlag, outputFlag, worldFlag, type FileFlags, type OutputFlags, type WorldFlags } from '../flags.ts';

export interface CertificatesFlags extends FileFlags, OutputFlags, WorldFlags {}

export const certificatesCommand = buildCommand<CertificatesFlags, [], IchorContext>({
  loader: async () => (await import('./certificates.run.ts')).runCertificates,
  parameters: { flags: { ...fileFlag, ...worldFlag, ...outputFlag }, aliases: { f: 'file', o: 'output' } },
  docs: docsOf(
    BRIEFS.certificates,
    'The list covers the CAs in the secrets bundle, your talosconfig and kubeconfig, and the nodes’ certificates. For each kind of node certificate, the table shows the one that expires first. The JSON output includes them all.',
    'Exit code 0: none has expired. 3: one has expired or is revoked. 5: a node is unreachable.',
  ),
});
