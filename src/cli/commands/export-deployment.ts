/** `ichor export deployment`: Kubernetes manifests or a systemd unit for `ichor watch`. */
import { buildCommand } from '@stricli/core';
import { IchorError } from '../../base/errors.ts';
import type { IchorContext } from '../context.ts';
import { docsOf } from '../docs.ts';

export interface ExportDeploymentFlags {
  readonly for: 'kubernetes' | 'systemd';
  readonly image?: string;
  readonly namespace?: string;
  readonly replicas?: number;
  readonly volume?: string;
}

export const deployment = buildCommand<ExportDeploymentFlags, string[], IchorContext>({
  loader: async () => (await import('./export-deployment.run.ts')).runExportDeployment,
  parameters: {
    flags: {
      for: { kind: 'enum', values: ['kubernetes', 'systemd'], brief: 'The platform to run on', default: 'kubernetes' },
      image: {
        kind: 'parsed',
        parse: patternParser(/^[\w][\w.:/@-]*$/, 'an image such as registry.example/ichor:0.9.0'),
        brief: 'The image that you built from Ichor’s Containerfile. Required for Kubernetes',
        optional: true,
        placeholder: 'IMAGE',
      },
      namespace: {
        kind: 'parsed',
        parse: patternParser(
          /^(?!default$|kube-)[a-z\d]([a-z\d-]{0,55}[a-z\d])?$/,
          'a dedicated namespace, such as ichor',
        ),
        brief: 'A dedicated namespace for Ichor. State is kept in a second namespace, NAME-store (default: ichor)',
        optional: true,
        placeholder: 'NAME',
      },
      replicas: {
        kind: 'parsed',
        parse: (text) => Number(patternParser(/^[1-9]\d?$/, 'a number from 1 to 99')(text)),
        brief: 'The number of pods, which divide the clusters among them (default: 2)',
        optional: true,
        placeholder: 'COUNT',
      },
      volume: {
        kind: 'parsed',
        parse: patternParser(/^[a-z\d]([a-z\d.-]{0,251}[a-z\d])?$/, 'the name of a PersistentVolumeClaim'),
        brief: 'A ReadWriteMany PVC for etcd backups, if `backup.to` is not an S3 bucket',
        optional: true,
        placeholder: 'PVC',
      },
    },
    positional: {
      kind: 'array',
      parameter: { brief: 'Arguments for `ichor watch`, after --', parse: String, placeholder: '-- ARGUMENT' },
    },
  },
  docs: docsOf(
    'Print Kubernetes manifests or a systemd unit for `ichor watch`',
    'The manifests contain a Deployment that meets the restricted Pod Security level, a PodDisruptionBudget, a Service for metrics, and a Role for Leases and Secrets in one namespace. They include no secrets. A comment at the top lists the Secrets that you need to create.',
    'The systemd unit runs this copy of Ichor as the current user, in the current directory, so that it shares locks with your own commands.',
  ),
});

function patternParser(pattern: RegExp, expected: string): (text: string) => string {
  return (text) => {
    if (pattern.test(text)) return text;
    throw new IchorError('invalid-input', `expected ${expected}`);
  };
}
