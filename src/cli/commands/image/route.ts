/** `ichor image …`: the parts of each node's image, where to get it, and whether the node runs it. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../../commands.ts';
import { withNodeOrFileArgument, nodeOrFileArgument } from '../../file-argument.ts';
import type { IchorContext } from '../../context.ts';
import { bundleRoutes } from './bundle.ts';
import { docsOf } from '../../docs.ts';
import {
  fileFlag,
  nodeFlag,
  outputFlag,
  publishFlag,
  worldFlag,
  type FileFlags,
  type NodeFlags,
  type OutputFlags,
  type PublishFlags,
  type WorldFlags,
} from '../../flags.ts';
import { IMAGES_WITHOUT_FILE } from '../../shared-help.ts';

export interface ImageFlags extends FileFlags, NodeFlags, OutputFlags {}

const shared = {
  flags: { ...fileFlag, ...nodeFlag, ...outputFlag },
  aliases: { f: 'file', n: 'node', o: 'output' },
} as const;

const list = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: withNodeOrFileArgument(async () => (await import('./list.run.ts')).runList),
  parameters: { ...shared, positional: nodeOrFileArgument },
  docs: { brief: 'List each node’s schematic, extensions, kernel arguments and installer' },
});

export interface ExplainImageFlags extends ImageFlags {
  readonly imager?: boolean;
}

const explain = buildCommand<ExplainImageFlags, [string?], IchorContext>({
  loader: withNodeOrFileArgument(async () => (await import('./list.run.ts')).runExplainImage),
  parameters: {
    ...shared,
    flags: {
      ...shared.flags,
      imager: {
        kind: 'boolean',
        brief: 'Print the Talos imager command for building the installer with your own extension',
        optional: true,
        withNegated: false,
      },
    },
    positional: nodeOrFileArgument,
  },
  docs: docsOf(
    'Show why each extension and kernel argument is in a node’s image',
    'With --imager, Ichor looks up the digests of the official extensions in the Image Factory. Nothing is submitted.',
  ),
});

const urls = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: withNodeOrFileArgument(async () => (await import('./list.run.ts')).runUrls),
  parameters: { ...shared, positional: nodeOrFileArgument },
  docs: docsOf('Print the URLs of each node’s installer, ISO, PXE files and disk image', IMAGES_WITHOUT_FILE),
});

const schematic = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: withNodeOrFileArgument(async () => (await import('./list.run.ts')).runSchematic),
  parameters: { ...shared, positional: nodeOrFileArgument },
  docs: { brief: 'Print each node’s schematic as YAML' },
});

export interface SubmitFlags extends FileFlags, NodeFlags, PublishFlags {
  readonly world?: string;
}

const submit = buildCommand<SubmitFlags, [], IchorContext>({
  loader: async () => (await import('./submit.run.ts')).runSubmit,
  parameters: {
    flags: { ...fileFlag, ...nodeFlag, ...publishFlag, world: worldFlag.world },
    aliases: { f: 'file', n: 'node' },
  },
  docs: docsOf(
    'Submit the schematics to the Image Factory, and wait for the installers',
    '`ichor apply` does this automatically. Use this command if machines get their configs another way, or if only another computer can reach the factory.',
  ),
});

const id = buildCommand<OutputFlags, [string], IchorContext>({
  loader: async () => (await import('./id.run.ts')).runId,
  parameters: {
    flags: { ...outputFlag },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [
        { brief: 'A schematic in YAML or JSON, or - for standard input', parse: String, placeholder: 'FILE' },
      ],
    },
  },
  docs: docsOf(
    'Compute the id of a schematic offline',
    'The result is the id that `curl --data-binary @FILE https://factory.talos.dev/schematics` returns.',
  ),
});

export interface DiffFlags extends ImageFlags, WorldFlags {}

const diff = buildCommand<DiffFlags, [string?], IchorContext>({
  loader: withNodeOrFileArgument(async () => (await import('./diff.run.ts')).runDiff),
  parameters: {
    flags: { ...fileFlag, ...nodeFlag, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: nodeOrFileArgument,
  },
  docs: docsOf(
    'Compare each node’s running image with the cluster file',
    'Nothing is changed.\nExit code 0: all nodes run the desired image. 2: some do not. 5: no node is reachable.',
  ),
});

const assets = ['iso', 'diskImage', 'qcow2', 'kernel', 'initramfs', 'uki'] as const;

export interface DownloadFlags extends FileFlags, OutputFlags, PublishFlags {
  readonly asset: (typeof assets)[number];
  readonly to?: string;
}

const nodePositional = {
  kind: 'tuple',
  parameters: [{ brief: 'A node of the cluster file', parse: String, placeholder: 'NODE', optional: true }],
} as const;

const download = buildCommand<DownloadFlags, [string?], IchorContext>({
  loader: async () => (await import('./download.run.ts')).runDownload,
  parameters: {
    flags: {
      ...fileFlag,
      asset: { kind: 'enum', values: assets, brief: 'The asset to download', default: 'iso' },
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'Also copy the image to this file or directory',
        optional: true,
        placeholder: 'PATH',
      },
      ...publishFlag,
      ...outputFlag,
    },
    positional: nodePositional,
    aliases: { f: 'file', o: 'output' },
  },
  docs: docsOf(
    'Download and verify a node’s image, and print its path',
    'Ichor submits the schematic if the factory does not have it, and resumes interrupted downloads. Images are cached in $XDG_CACHE_HOME/ichor/images.',
    IMAGES_WITHOUT_FILE,
  ),
});

export interface UsbFlags extends FileFlags, OutputFlags {
  readonly device?: string;
  readonly image?: string;
  readonly confirm?: readonly string[];
}

const usb = buildCommand<UsbFlags, [string?], IchorContext>({
  loader: async () => (await import('./usb.run.ts')).runUsb,
  parameters: {
    flags: {
      ...fileFlag,
      device: {
        kind: 'parsed',
        parse: String,
        brief: 'The USB drive (default: list the removable disks)',
        optional: true,
        placeholder: '/dev/sdX',
      },
      image: {
        kind: 'parsed',
        parse: String,
        brief: 'Write this file instead of downloading the ISO',
        optional: true,
        placeholder: 'FILE',
      },
      confirm: {
        kind: 'parsed',
        parse: String,
        brief:
          'Confirm without a prompt. Pass the device to erase, and publish:HOST to allow submitting to a public Image Factory',
        optional: true,
        variadic: ',',
        placeholder: 'NAME',
      },
      ...outputFlag,
    },
    positional: nodePositional,
    aliases: { f: 'file', o: 'output' },
  },
  docs: docsOf(
    'Erase a USB drive, and write a node’s ISO to it',
    'Ichor refuses a disk that is mounted, holds the running system or is not removable. It asks you to type the device name, and verifies the drive after writing.',
    'This works only on Linux. If the drive needs root access, Ichor prints the sudo command. On other systems, use `ichor image download` and an image writer.',
    IMAGES_WITHOUT_FILE,
  ),
});

export const imageRoutes = buildRouteMap({
  routes: { list, explain, urls, schematic, submit, id, diff, download, usb, bundle: bundleRoutes },
  docs: { brief: BRIEFS.image },
});
