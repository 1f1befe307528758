/** `ichor image …`: the parts of each node's image, where to get it, and whether the node runs it. */
import { buildCommand, buildRouteMap } from '@stricli/core';
import { BRIEFS } from '../../commands.ts';
import { fileArgument, takingFile } from '../../file-argument.ts';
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

export interface ImageFlags extends FileFlags, NodeFlags, OutputFlags {}

const shared = {
  flags: { ...fileFlag, ...nodeFlag, ...outputFlag },
  aliases: { f: 'file', n: 'node', o: 'output' },
} as const;

const list = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./list.run.ts')).runList),
  parameters: { ...shared, positional: fileArgument },
  docs: { brief: 'The image of each node: schematic, extensions, kernel arguments, installer' },
});

const explain = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./list.run.ts')).runExplainImage),
  parameters: { ...shared, positional: fileArgument },
  docs: {
    brief: 'Why each part is in the image of a node: which hardware, feature or key asked for it, and what it is for',
  },
});

const urls = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./list.run.ts')).runUrls),
  parameters: { ...shared, positional: fileArgument },
  docs: {
    brief:
      'Every address of each node’s image: installer, ISO, PXE, kernel, initramfs, disk image; --output json for other tools',
  },
});

const schematic = buildCommand<ImageFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./list.run.ts')).runSchematic),
  parameters: { ...shared, positional: fileArgument },
  docs: { brief: 'The schematic of each node as canonical YAML, as an Image Factory takes it' },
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
    'Submit the schematics of the nodes to their Image Factory, and wait until it has the installers',
    '`ichor apply` does this by itself. It is for machines that get their configs in another way, and for a computer that reaches the factory when yours does not.',
  ),
});

const id = buildCommand<OutputFlags, [string], IchorContext>({
  loader: async () => (await import('./id.run.ts')).runId,
  parameters: {
    flags: { ...outputFlag },
    aliases: { o: 'output' },
    positional: {
      kind: 'tuple',
      parameters: [{ brief: 'A schematic, YAML or JSON; - for standard input', parse: String, placeholder: 'FILE' }],
    },
  },
  docs: docsOf(
    'The id that an Image Factory gives to a schematic, computed here',
    'No factory is asked. Equal to what `curl --data-binary @FILE https://factory.talos.dev/schematics` answers.',
  ),
});

export interface DiffFlags extends ImageFlags, WorldFlags {}

const diff = buildCommand<DiffFlags, [string?], IchorContext>({
  loader: takingFile(async () => (await import('./diff.run.ts')).runDiff),
  parameters: {
    flags: { ...fileFlag, ...nodeFlag, ...worldFlag, ...outputFlag },
    aliases: { f: 'file', n: 'node', o: 'output' },
    positional: fileArgument,
  },
  docs: docsOf(
    'Compare what each node runs with the file: version, schematic, extensions',
    'Reads the nodes; nothing is changed.\nExit code 0: all run the wanted image. 2: some do not. 5: nothing could be reached.',
  ),
});

const assets = ['iso', 'diskImage', 'qcow2', 'kernel', 'initramfs', 'uki'] as const;

export interface DownloadFlags extends FileFlags, OutputFlags, PublishFlags {
  readonly asset: (typeof assets)[number];
  readonly to?: string;
}

const nodePositional = {
  kind: 'tuple',
  parameters: [{ brief: 'A node of the cluster file', parse: String, placeholder: 'NODE' }],
} as const;

const download = buildCommand<DownloadFlags, [string], IchorContext>({
  loader: async () => (await import('./download.run.ts')).runDownload,
  parameters: {
    flags: {
      ...fileFlag,
      asset: { kind: 'enum', values: assets, brief: 'What to download', default: 'iso' },
      to: {
        kind: 'parsed',
        parse: String,
        brief: 'Also copy it to this file, or into this folder under the factory’s name',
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
    'Download a node’s image into the cache, resumed and verified; prints its path',
    'The schematic is given to the factory when it does not know it yet. The cache is $XDG_CACHE_HOME/ichor/images.',
  ),
});

export interface UsbFlags extends FileFlags, OutputFlags {
  readonly device?: string;
  readonly image?: string;
  readonly confirm?: readonly string[];
}

const usb = buildCommand<UsbFlags, [string], IchorContext>({
  loader: async () => (await import('./usb.run.ts')).runUsb,
  parameters: {
    flags: {
      ...fileFlag,
      device: {
        kind: 'parsed',
        parse: String,
        brief: 'The stick; without it the removable disks are listed',
        optional: true,
        placeholder: '/dev/sdX',
      },
      image: {
        kind: 'parsed',
        parse: String,
        brief: 'An image that is here already, instead of a download',
        optional: true,
        placeholder: 'FILE',
      },
      confirm: {
        kind: 'parsed',
        parse: String,
        brief: 'The name of the device, and of a public factory, where there is no terminal to ask',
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
    'Write a node’s ISO to a stick: what is on the stick is lost',
    'Refuses disks that are mounted, hold this system or are not removable. Asks for the device’s name, writes, reads back and compares.',
  ),
});

export const imageRoutes = buildRouteMap({
  routes: { list, explain, urls, schematic, submit, id, diff, download, usb, bundle: bundleRoutes },
  docs: { brief: BRIEFS.image },
});
