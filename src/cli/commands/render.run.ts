import { join, resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { annotate } from '../../render/annotate.ts';
import { replay } from '../../render/provenance.ts';
import { representatives } from '../../render/representatives.ts';
import type { RenderedNode } from '../../render/renderer.ts';
import type { IchorContext } from '../context.ts';
import type { Cluster } from '../../spec/model.ts';
import { mayBeUnfilled } from '../../spec/unfilled.ts';
import { pathText } from '../../talos/documents/finding.ts';
import { exitOnErrors, requireClusterAndWarn } from '../cluster-file.ts';
import { openFeatures } from '../../app/project/features.ts';
import { verifySome } from '../../app/project/verify.ts';
import { createNodeRenderer, renderInput, type OpenedSecrets } from '../../observe/machine-config/render-nodes.ts';
import { openBundle } from '../../app/credentials/secrets.ts';
import { writeConfigs, type ConfigFile } from '../cluster/write-configs.ts';
import { print, printJson, say } from '../output.ts';
import type { RenderFlags } from './render.ts';
import { selectNodes } from '../../app/project/cluster-file.ts';
import { secretsInConfig, secretsInPatches } from '../../spec/lint/secrets.ts';
import { unredacted } from '../unredacted-output.ts';
import { counted, plural } from '../../base/plural.ts';

const EXPORT_ANYWAY_HINT = '`ichor export` writes the configs despite these errors';

export async function runRender(this: IchorContext, flags: RenderFlags): Promise<void> {
  if (flags.byRole && flags.to === undefined) throw new IchorError('invalid-input', '--by-role needs --to DIRECTORY');

  const cluster = await requireClusterAndWarn(this, flags.file, EXPORT_ANYWAY_HINT);
  const bundle = await openBundle(this, cluster);

  // Do not fetch short-lived secrets for redacted output: it never reaches a node, and each fetch may create a new key.
  const fetchesEphemeral = flags.to !== undefined || flags.showSecrets;
  const { features, ephemeral } = await openFeatures(this, cluster, { fetchesEphemeral });
  const rendered = configsOf(this, cluster, { bundle, features, hasHeldBack: flags.heldBack }, flags);
  if (flags.to !== undefined) {
    const count = await writeConfigs(resolve(this.cwd, flags.to), rendered);
    return say(
      this,
      `Wrote ${counted(count, 'config')} to ${flags.to}. ${plural(count, 'It holds', 'They hold')} the secrets of ${cluster.name}: do not commit ${plural(count, 'it', 'them')}.`,
    );
  }

  this.redactor.add([...ephemeral, ...secretsInPatches(cluster.nodes)]);
  const mayHaveMoreSecrets = !flags.showSecrets && cluster.nodes.some(({ patches }) => patches.length > 0);
  const output = flags.showSecrets ? unredacted(this) : this;
  const shown: { readonly node: string; readonly config: string }[] = [];

  for (const { node, config } of rendered) {
    if (mayHaveMoreSecrets) this.redactor.add(secretsInConfig(config));
    shown.push({ node, config: flags.showSecrets ? config : this.redactor.redactStrictly(config) });
  }

  if (flags.output === 'json') return printJson(output, { nodes: shown });

  print(output, shown.map(({ node, config }) => (shown.length === 1 ? config : `# ${node}\n${config}`)).join('---\n'));
}

/** Renders nodes one at a time and prints their warnings. Validation errors are reported together at the end. */
function* configsOf(
  context: IchorContext,
  cluster: Cluster,
  opened: OpenedSecrets,
  flags: RenderFlags,
): Generator<ConfigFile & { readonly node: string }> {
  const render = createNodeRenderer(cluster, opened);
  const nodes = selectNodes(cluster, flags.node);
  const chosen = new Set(representatives(nodes));
  const renderedByName = new Map<string, RenderedNode>();

  for (const node of nodes) {
    const rendered = render(node);
    const { config, warnings, notices } = rendered;
    for (const warning of warnings) say(context, `warning: ${node.name}: ${warning}`);
    for (const { path, message } of notices)
      say(context, `notice: ${[node.name, pathText(path)].filter((part) => part !== '').join(' ')}: ${message}`);

    // Validate every control plane, because the endpoint check needs all of them.
    if (chosen.has(node) || node.role === 'controlplane' || mayBeUnfilled(config))
      renderedByName.set(node.name, rendered);
    yield {
      node: node.name,
      path: join(flags.byRole ? node.role : '', `${node.name}.yaml`),
      config: flags.annotate ? annotate(config, replay(renderInput(cluster, node, opened))) : config,
    };
  }

  // If validation fails, the caller discards all configs.
  exitOnErrors(context, cluster, verifySome(cluster, renderedByName, opened), EXPORT_ANYWAY_HINT);
}
