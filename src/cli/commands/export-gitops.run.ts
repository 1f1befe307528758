import { join, relative, resolve } from 'node:path';
import { addonFiles } from '../../addons/gitops-files.ts';
import { recipesOf } from '../../addons/recipes.ts';
import { IchorError } from '../../base/errors.ts';
import { namedFile, requireCluster } from '../cluster-file.ts';
import { writeServedFile } from '../../app/netboot/served-files.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { print, printJson } from '../output.ts';
import type { ExportGitOpsFlags } from './export.ts';

export async function runExportGitOps(this: IchorContext, flags: ExportGitOpsFlags, argument?: string): Promise<void> {
  const cluster = await requireCluster(this, namedFile(flags, argument) ?? defaultFile(this.cwd));
  const recipe = recipesOf(cluster).find(({ name }) => name === 'gitops');
  if (recipe === undefined)
    throw new IchorError('invalid-input', `${cluster.file} specifies no GitOps tool`, {
      hint: 'Set `gitops: {argocd: {repo: …}}` or `gitops: {flux: {repo: …}}` in the cluster file.',
    });

  if (recipe.onlySyncs === true)
    throw new IchorError(
      'invalid-input',
      `a release of \`bootstrap\` installs the GitOps tool, so Ichor has no files for it`,
      {
        hint: 'Declare that release in Git, with the same name and namespace.',
      },
    );

  const folder = resolve(this.cwd, flags.to);
  const files = addonFiles(recipe, (place) =>
    place.includes('://') ? place : relative(folder, resolve(this.cwd, place)),
  );
  for (const { name, text } of files) await writeServedFile(join(folder, name), text);
  if (flags.output === 'json')
    return printJson(this, { tool: recipe.product, files: files.map(({ name: path, use }) => ({ path, use })) });

  const width = Math.max(...files.map(({ name }) => name.length));
  const lines = files.map(({ name, use }) => `  ${name.padEnd(width)}  ${use}`);
  print(this, [`Wrote to ${flags.to}:`, ...lines].join('\n'));
}
