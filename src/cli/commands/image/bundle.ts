/** `ichor image bundle …`: packs a cluster's images into a folder, and serves it in an air-gapped network. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { fileArgument, withFileArgument } from '../../file-argument.ts';
import type { IchorContext } from '../../context.ts';
import { docsOf } from '../../docs.ts';
import {
  fileFlag,
  nodeFlag,
  outputFlag,
  publishFlag,
  type FileFlags,
  type NodeFlags,
  type OutputFlags,
  type PublishFlags,
} from '../../flags.ts';

const ASSETS = ['iso', 'kernel', 'initramfs', 'cmdline', 'uki', 'diskImage'] as const;

export interface BundleCreateFlags extends FileFlags, NodeFlags, OutputFlags, PublishFlags {
  readonly to: string;
  readonly asset?: readonly (typeof ASSETS)[number][];
  readonly image?: readonly string[];
  readonly kubernetes: boolean;
}

const create = buildCommand<BundleCreateFlags, [string?], IchorContext>({
  loader: withFileArgument(async () => (await import('./bundle.run.ts')).runBundleCreate),
  parameters: {
    flags: {
      ...fileFlag,
      ...nodeFlag,
      to: { kind: 'parsed', parse: String, brief: 'The output directory', placeholder: 'DIR' },
      asset: {
        kind: 'enum',
        values: ASSETS,
        brief: 'The boot assets to include (default: those that each node’s `boot` setting needs, or the ISO)',
        optional: true,
        variadic: ',',
      },
      image: {
        kind: 'parsed',
        parse: String,
        brief: 'Additional container images, such as CoreDNS, etcd, pause and the CNI (see `talosctl image default`)',
        optional: true,
        variadic: ',',
        placeholder: 'REFERENCE',
      },
      kubernetes: {
        kind: 'boolean',
        brief: 'Include the Kubernetes images for the nodes’ version',
        default: true,
      },
      ...publishFlag,
      ...outputFlag,
    },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Download and verify the cluster’s images into a directory',
    'Run the command again to resume a download or add new images. Existing images are kept.',
  ),
});

const folderPositional = {
  kind: 'tuple',
  parameters: [{ brief: 'The directory from `ichor image bundle create`', parse: String, placeholder: 'DIR' }],
} as const;

const verify = buildCommand<OutputFlags, [string], IchorContext>({
  loader: async () => (await import('./bundle.run.ts')).runBundleVerify,
  parameters: { flags: { ...outputFlag }, aliases: { o: 'output' }, positional: folderPositional },
  docs: docsOf('Verify the checksums of a bundle', 'Exit code 0: intact. 3: a file is missing or has changed.'),
});

export interface BundleServeFlags {
  readonly listen: string;
}

const serve = buildCommand<BundleServeFlags, [string], IchorContext>({
  loader: async () => (await import('./bundle.run.ts')).runBundleServe,
  parameters: {
    flags: {
      listen: {
        kind: 'parsed',
        parse: String,
        brief: 'The address and port to listen on; 0.0.0.0 for all interfaces',
        default: '127.0.0.1:8080',
        placeholder: 'IP:PORT',
      },
    },
    positional: folderPositional,
  },
  docs: docsOf(
    'Serve a bundle as an Image Factory and a registry, until stopped',
    'Set `image: {factory: "http://IP:PORT"}`, and point the nodes’ registry mirrors at the same address. A bundle contains no secrets.',
  ),
});

export const bundleRoutes = buildRouteMap({
  routes: { create, verify, serve },
  docs: { brief: 'Create, verify and serve an image bundle for an air-gapped site' },
});
