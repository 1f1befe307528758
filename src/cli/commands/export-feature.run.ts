import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { stringify } from 'yaml';
import type { FeatureFile } from '../../catalog/features/feature.ts';
import { nearest } from '../../catalog/nearest.ts';
import { IchorError } from '../../base/errors.ts';
import type { Cluster } from '../../spec/model.ts';
import { featureFiles } from '../../spec/node-features.ts';
import { readTextFile } from '../../base/text-file.ts';
import { requireCluster } from '../cluster-file.ts';
import { writeServedFile } from '../../app/netboot/served-files.ts';
import type { IchorContext } from '../context.ts';
import { print, printJson } from '../output.ts';
import type { ExportFeatureFlags } from './export.ts';

export async function runExportFeature(this: IchorContext, flags: ExportFeatureFlags, name: string): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const files = requireFeatureFiles(cluster, name).map((file) => ({ ...file, text: renderFeatureFile(name, file) }));

  if (flags.to !== undefined) {
    const folder = resolve(this.cwd, flags.to);
    for (const file of files) refuseOverwritingUserFile(join(folder, file.name), join(flags.to, file.name));
    for (const file of files) await writeServedFile(join(folder, file.name), file.text);
  }

  if (flags.output === 'json')
    return printJson(this, { feature: name, files: files.map(({ name: path, use, text }) => ({ path, use, text })) });
  if (flags.to === undefined)
    return print(
      this,
      files
        .map(({ text }) => text)
        .join('---\n')
        .trimEnd(),
    );

  const width = Math.max(...files.map((file) => file.name.length));
  print(
    this,
    [`Wrote to ${flags.to}:`, ...files.map((file) => `  ${file.name.padEnd(width)}  ${file.use}`)].join('\n'),
  );
}

function requireFeatureFiles(cluster: Cluster, name: string): readonly FeatureFile[] {
  const files = featureFiles(cluster, name);
  if (files.length > 0) return files;

  const names = cluster.features.map((feature) => feature.name);
  if (!names.includes(name)) {
    const guess = nearest(name, names);
    throw new IchorError('not-found', `${cluster.file} has no feature ${JSON.stringify(name)}`, {
      hint: guess === undefined ? `It has ${names.join(', ') || 'none'}.` : `Did you mean ${guess}?`,
    });
  }

  const others = names.filter((other) => featureFiles(cluster, other).length > 0);
  throw new IchorError('invalid-input', `feature ${name} has no files to write`, {
    hint: `\`ichor explain ${name}\` shows what it needs${others.length === 0 ? '' : `. Files can be exported for ${others.join(', ')}`}.`,
  });
}

const GENERATED_HEADER = '# Written by `ichor export feature';

function renderFeatureFile(feature: string, { name, use, document }: FeatureFile): string {
  const head = [
    `# ${name}: ${use}.`,
    `${GENERATED_HEADER} ${feature}\`: do not edit. Export it again when its nodes or their volumes change.`,
  ];
  return `${head.join('\n')}\n${stringify(document, { lineWidth: 0, aliasDuplicateObjects: false })}`;
}

/** Refuses to overwrite a file that Ichor did not write, as may exist in a GitOps repository. */
function refuseOverwritingUserFile(path: string, shown: string): void {
  if (!existsSync(path) || readTextFile(path, shown).includes(GENERATED_HEADER)) return;
  throw new IchorError('refused', `${shown} already exists, and was not written by Ichor`, {
    hint: 'Nothing was written. Choose another directory, or move the file away.',
  });
}
