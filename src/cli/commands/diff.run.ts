import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { futurePatchOf, NEWEST } from '../../catalog/versions.ts';
import {
  settingDifferences,
  withContentShown,
  type ConfigDifference,
  BOTH_OF_FILES,
} from '../../observe/machine-config/diff.ts';
import { markUnknown, unknownSettings } from '../../observe/machine-config/unknown-settings.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import type { Cluster } from '../../spec/model.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { sampleFeatures } from '../../app/project/features.ts';
import { groupBy } from '../../base/node-names.ts';
import { withItemsMatched } from '../../observe/machine-config/named-items.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import type { IchorContext } from '../context.ts';
import { Exit } from '../failure.ts';
import { stdoutColours, print, printJson } from '../output.ts';
import type { DiffFlags } from './diff.ts';
import { shellWord } from '../../base/shell-word.ts';
import { loadFile } from '../../app/project/cluster-file.ts';

type NodeDifference = ConfigDifference & { readonly node: string };

export async function runDiff(this: IchorContext, flags: DiffFlags, left: string, right: string): Promise<void> {
  const bundle = await generateBundle({
    talos: 'v1.13.0',
    random: this.random,
    now: wallClock.date(),
    serviceAccountKey: 'ecdsa-p256',
  });
  const before = await loadAndRenderConfigs(this, left, bundle);
  const after = await loadAndRenderConfigs(this, right, bundle);
  const only = { [left]: missingIn(before, after), [right]: missingIn(after, before) };
  const differences = [...before].flatMap(([node, config]): readonly NodeDifference[] => {
    const other = after.get(node);
    if (other === undefined) return [];

    const unknown = [config, other].flatMap((one) => unknownSettings(one, futurePatchOf(NEWEST.minor)));
    return settingDifferences(config, other, [], BOTH_OF_FILES).map((difference) => {
      // A place may contain a secret.
      const { place: _, ...shown } = markUnknown(difference, unknown);
      return { node, ...shown };
    });
  });
  if (flags.output === 'json') printJson(this, { only, differences });
  else print(this, text({ differences, only }, stdoutColours(this)));
  if (differences.length > 0 || Object.values(only).some((names) => names.length > 0)) throw new Exit(2);
}

async function loadAndRenderConfigs(
  context: IchorContext,
  file: string,
  bundle: SecretsBundle,
): Promise<ReadonlyMap<string, string>> {
  const { cluster, findings } = await loadFile(context, file);
  if (cluster === undefined) {
    const [first] = findings.filter(({ severity }) => severity === 'error');
    throw new IchorError('invalid-input', `${file} cannot be read: ${first?.message ?? 'it has errors'}`, {
      hint: `\`ichor check ${shellWord(file)}\` shows all errors.`,
    });
  }

  return renderNodeConfigs(context, cluster, bundle);
}

function renderNodeConfigs(
  context: IchorContext,
  cluster: Cluster,
  bundle: SecretsBundle,
): ReadonlyMap<string, string> {
  const all = renderAll(cluster, { bundle, features: sampleFeatures(context, cluster).features });
  return new Map([...all].map(([node, { config }]) => [node, config]));
}

function missingIn(some: ReadonlyMap<string, string>, others: ReadonlyMap<string, string>): readonly string[] {
  return [...some.keys()].filter((node) => !others.has(node));
}

interface DiffResult {
  readonly differences: readonly NodeDifference[];
  readonly only: Readonly<Record<string, readonly string[]>>;
}

function text({ differences, only }: DiffResult, colours: ReturnType<typeof stdoutColours>): string {
  const lines = Object.entries(only).flatMap(([file, nodes]) =>
    nodes.length === 0 ? [] : [`Only in ${file}: ${nodes.join(', ')}`],
  );
  let node = '';
  const matched = [...groupBy(differences, (one) => one.node).values()].flatMap(withItemsMatched);

  for (const difference of matched.map(withContentShown)) {
    if (difference.node !== node) lines.push(`${colours.bold(difference.node)}:`);
    node = difference.node;
    const place = [difference.document, difference.path].filter((part) => part !== '').join(' ');
    const values = [
      difference.from === undefined ? '' : colours.red(`- ${difference.from}`),
      difference.to === undefined ? '' : colours.green(`+ ${difference.to}`),
    ];
    lines.push(
      `  ${place} ${difference.change}`,
      ...values.filter((value) => value !== '').map((value) => `    ${value}`),
    );
  }

  return lines.length === 0 ? 'Both files produce the same machine configs.' : lines.join('\n');
}
