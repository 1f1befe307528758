import { join, resolve } from 'node:path';
import { exportReadme } from '../../render/export.ts';
import { ensurePrivateFolder, replacePrivateFile } from '../../secrets/private-file.ts';
import type { Cluster } from '../../spec/model.ts';
import { openFeatures } from '../../app/project/features.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { verifySome } from '../../app/project/verify.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { Exit } from '../failure.ts';
import { print, printJson, say, stderrColours } from '../output.ts';
import { countFindings, renderFindings } from '../terminal/findings.ts';
import type { ExportFlags } from './export.ts';
import { loadFile, selectNodes } from '../../app/project/cluster-file.ts';
import { counted, plural } from '../../base/plural.ts';

export async function runExport(this: IchorContext, flags: ExportFlags): Promise<void> {
  const cluster = await loadDespiteErrors(this, flags.file);
  const bundle = await openBundle(this, cluster);
  const { features } = await openFeatures(this, cluster, { fetchesEphemeral: true });
  const nodes = selectNodes(cluster, flags.node);
  const configs = renderAll(cluster, { bundle, features }, nodes);
  const refused = verifySome(cluster, configs, { bundle, features }).filter(({ severity }) => severity === 'error');
  if (refused.length > 0) say(this, renderFindings(refused, stderrColours(this)));
  const rendered = [...configs.values()];
  const folder = resolve(this.cwd, flags.to);
  await ensurePrivateFolder(folder);
  for (const { node, config } of rendered) await replacePrivateFile(join(folder, `${node}.yaml`), config);
  await replacePrivateFile(join(folder, 'README.md'), exportReadme(cluster, nodes));
  for (const { node, warnings } of rendered) for (const warning of warnings) say(this, `warning: ${node}: ${warning}`);
  if (flags.output === 'json')
    return printJson(this, {
      folder: flags.to,
      files: rendered.map(({ node }) => `${node}.yaml`),
      secrets: cluster.secrets,
    });

  print(
    this,
    `Wrote ${counted(rendered.length, 'config')} and README.md to ${flags.to}. ${plural(rendered.length, 'The config contains', 'The configs contain')} the cluster's secrets, so do not commit ${plural(rendered.length, 'it', 'them')}.`,
  );
}

/** Reports `check` errors without stopping the export: users must be able to migrate away, even if Ichor would not apply their file. */
async function loadDespiteErrors(context: IchorContext, file: string | undefined): Promise<Cluster> {
  const { cluster, findings } = await loadFile(context, file);
  const shown = findings.filter(
    ({ severity }) => severity === 'error' || (cluster === undefined && severity === 'warning'),
  );
  if (shown.length > 0) say(context, renderFindings(shown, stderrColours(context)));
  if (cluster !== undefined) return cluster;

  say(context, `${file ?? defaultFile(context.cwd)}: ${countFindings(findings)}`);
  throw new Exit(1);
}
