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
    'It covers the CAs of the bundle, your own talosconfig and kubeconfig, and the certificates of the nodes. If several nodes have the same kind of certificate, the table shows the one that expires first; the JSON has all.',
    'Exit code 0: none has expired. 3: one has expired or is revoked. 5: a node is unreachable.',
  ),
});
