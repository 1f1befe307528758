/** Problems of a requested image: extensions, arguments, META. */
import { findExtension, shortName } from '../catalog/extensions/extensions.ts';
import { lintExtensions } from '../catalog/extensions/lint.ts';
import type { CatalogFinding } from '../catalog/finding.ts';
import type { KernelModule } from '../catalog/hardware/profile.ts';
import { lintKernelArgs } from '../catalog/kernel-args/kernel-args.ts';
import { isAtLeastMinor, tagOf } from '../catalog/version.ts';
import { byRule } from '../reference/rules/rules.ts';
import type { CollectedExtensions } from './collect-contents.ts';
import type { ImagePart, ImageRequest } from './image-request.ts';
import { isPublicFactory } from './urls.ts';

export interface ImageContents {
  readonly extensions: CollectedExtensions;
  readonly args: readonly ImagePart[];
  readonly modules: readonly KernelModule[];
}

export function imageFindings(
  request: ImageRequest,
  { extensions, args, modules }: ImageContents,
): readonly CatalogFinding[] {
  if (request.schematic !== undefined) return [];

  const { talos, platform, arch, use = {} } = request;
  const fromHardware = extensions.names.filter(
    (name) =>
      !extensions.written.some((written) => shortName(written) === name || resolvedName(written, talos) === name),
  );
  const listed = use.modules === undefined ? {} : { modules: [...use.modules, ...modules] };

  return [
    ...lintExtensions({
      ...use,
      ...listed,
      isOwnFactory: !isPublicFactory(request.factory) || request.installer !== undefined,
      isOwnInstaller: request.installer !== undefined,
      extensions: [...extensions.written, ...fromHardware],
      platform,
      talos,
      arch,
    }),
    ...lintKernelArgs(
      args.map(({ text }) => text),
      talos,
    ),
    ...lintMeta(request),
  ];
}

function lintMeta({
  meta = [],
  factory,
  embeddedMachineConfiguration,
  talos,
  secureboot,
  bootloader,
}: ImageRequest): readonly CatalogFinding[] {
  const findings: CatalogFinding[] = [];
  if (meta.length > 0 && isPublicFactory(factory)) {
    findings.push({
      ...byRule('meta-public'),
      message:
        'anyone who knows the schematic id can read the META values at the public factory; META values also require a separate image for each node',
    });
  }

  if (embeddedMachineConfiguration !== undefined) {
    findings.push({
      severity: isPublicFactory(factory) ? 'error' : 'warning',
      rule: 'embedded-config-readable',
      message: 'anyone who knows the schematic id can read the embedded machine configuration, including its secrets',
    });
    if (!isAtLeastMinor(talos, '1.12'))
      findings.push({
        ...byRule('embedded-config-too-new'),
        message: `Talos ${tagOf(talos)} does not read an embedded configuration; that requires Talos 1.12 or later`,
      });
  }

  if (secureboot === true && bootloader === 'grub')
    findings.push({ ...byRule('secureboot-grub'), message: 'Secure Boot needs sd-boot, not grub' });
  return findings;
}

function resolvedName(written: string, talos: string): string {
  const lookup = findExtension(written, talos);
  return lookup.kind === 'unknown' ? shortName(written) : lookup.extension.name;
}
