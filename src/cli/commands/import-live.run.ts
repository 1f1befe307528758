/** `ichor import live`: adds settings that were changed directly on a node to the cluster file, as a patch for that node. */
import { resolve } from 'node:path';
import { createTwoFilesPatch } from 'diff';
import { loadFile } from '../../app/project/cluster-file.ts';
import { openFeatures } from '../../app/project/features.ts';
import { wantedConfigs } from '../../app/runs/session.ts';
import { IchorError } from '../../base/errors.ts';
import { readTextFile } from '../../base/text-file.ts';
import { replaceFile } from '../../base/written-file.ts';
import { changeText } from '../../lifecycle/config/index.ts';
import { refuseDuringTry } from '../../lifecycle/core/index.ts';
import { readTalosVersion } from '../../observe/facts/machine.ts';
import type { ConfigDifference } from '../../observe/machine-config/diff.ts';
import { isInlineManifestChange } from '../../observe/machine-config/inert-differences.ts';
import { redactedConfig } from '../../observe/machine-config/redacted-config.ts';
import { renderAll } from '../../observe/machine-config/render-nodes.ts';
import { patchesFor } from '../../observe/machine-config/setting-patch.ts';
import { redactedDifferences } from '../../observe/observer/offline.ts';
import { loadConfigured } from '../../render/configured.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import { addPatch } from '../../spec/edit-patches.ts';
import { hasErrors } from '../../spec/load.ts';
import type { Cluster } from '../../spec/model.ts';
import { readActiveMachineConfig } from '../../talos-api/resources/machine-config.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';
import { askNode } from '../cluster/ask-node.ts';
import type { IchorContext } from '../context.ts';
import { print, printJson, say } from '../output.ts';
import type { ImportLiveFlags } from './import.ts';
import { openEnvironment } from '../world.ts';
import { DIGEST_START, REDACTED } from '../../secrets/redact.ts';
import { samplesFor } from '../../spec/node-features.ts';
import { SECRET, leavesOfDocument } from '../../talos/settings/shown.ts';
import { shellWord } from '../../base/shell-word.ts';
import { visibilityOf } from '../../talos/settings/table.ts';
import { INSTALL_DISK } from '../../talos/settings/rows/storage.ts';
import { settingAt } from '../../talos/settings/setting.ts';
import { learnFormerSecrets } from '../../app/import/former-secrets.ts';

interface RunningConfig {
  readonly node: string;
  /** The running config, with secrets redacted. */
  readonly config: string;
  readonly talos: string;
}

export async function runImportLive(
  this: IchorContext,
  flags: ImportLiveFlags,
  node: string,
  ...names: readonly string[]
): Promise<void> {
  const environment = openEnvironment(this, flags);
  const isSimulated = environment.simulated !== undefined;
  const read = await askNode({ ...this, environment }, flags, node, async ({ session }): Promise<RunningConfig> => {
    const options = { signal: this.signal };
    // A config applied in try mode may be a mistake that the node is about to roll back.
    await refuseDuringTry({ name: node, session, options }, 'nothing is imported from it');
    const active = await readActiveMachineConfig(session, options);
    if (active === undefined) throw new IchorError('failed', `${node} has no machine config`);
    return { node, config: redactedConfig(active.text), talos: await readTalosVersion(session, options) };
  });

  // `askNode` has already validated the file.
  const { cluster } = await loadFile(this, flags.file);
  if (cluster === undefined)
    throw new IchorError('invalid-input', 'the cluster file changed while the node was being read');

  // Fails if a variable is unavailable, since its value could then end up in the file.
  if (cluster.variables !== undefined && !isSimulated) await openFeatures(this, cluster, { fetchesEphemeral: false });
  await learnFormerSecrets(this, { cluster, environment });

  const running = { ...read, config: this.redactor.redact(read.config) };
  const bundle = await sampleBundle(cluster.talos, this.random);
  const found = await differencesOf({ cluster, bundle, running });
  const chosen =
    names.length === 0
      ? found.filter(isImportedByDefault)
      : names.map((name) => findDifferenceByName(found, name, node));
  const taken = chosen.filter(
    (difference) => !looksSecret(running, difference) && (names.length > 0 || isPublic(this, running, difference)),
  );
  for (const difference of chosen.filter((one) => !taken.includes(one))) say(this, whySkipped(running, difference));
  if (taken.length === 0) {
    say(
      this,
      chosen.length > 0
        ? `${cluster.file} was not changed.`
        : `${node} has no setting that is missing from ${cluster.file}.`,
    );
    if (flags.output === 'json') printJson(this, { node, file: cluster.file, settings: [] });

    return;
  }

  const file = cluster.originOf(['nodes', node])?.where?.file ?? cluster.file;
  const before = readTextFile(resolve(this.cwd, file), file);
  const after = patchesFor(running.config, taken.map(placeOf)).reduce(
    (text, patch) => addPatch(text, node, patch),
    before,
  );
  await refuseIneffectivePatches(this, { cluster, bundle, running }, { file, after, taken });
  if (!flags.dryRun) await replaceFile(resolve(this.cwd, file), after);
  if (flags.output === 'json') printJson(this, { node, file, settings: taken.map(nameOf) });
  else print(this, createTwoFilesPatch(file, file, before, after, 'now', `as on ${node}`));
  say(this, flags.dryRun ? `${file} was not changed.` : `Wrote ${file}.`);
}

interface ComparisonInput {
  readonly cluster: Cluster;
  readonly bundle: SecretsBundle;
  readonly running: RunningConfig;
}

async function differencesOf({ cluster, bundle, running }: ComparisonInput): Promise<readonly ConfigDifference[]> {
  const secrets = { bundle, features: samplesFor(cluster) };
  const nodes = cluster.nodes.filter(({ name }) => name === running.node);
  const wanted = wantedConfigs(renderAll(cluster, secrets, nodes), { cluster, secrets, ephemeral: [] });
  const own = wanted.get(running.node);
  const differences = own === undefined ? [] : await redactedDifferences(running.config, own, running.talos);

  // Include an inline manifest that exists only on the node, even if the difference has no effect: the cluster file lacks it.
  const counts = (one: ConfigDifference): boolean =>
    one.isInert !== true || (isInlineManifestChange(one) && one.change === 'removed');
  return differences.filter((one) => counts(one) && one.effect?.kind !== 'installer');
}

/** The disk of a past install changes nothing on the node, and as a patch it would override the file's choice at the next one. */
function isImportedByDefault(difference: ConfigDifference): boolean {
  return originatesOnNode(difference) && !INSTALL_DISK.has(difference);
}

/** True if the file lacks the setting or leaves it at Talos' default. If the file sets another value, that is a pending change instead. */
function originatesOnNode({ change, isDefault }: ConfigDifference): boolean {
  return change === 'removed' || (change === 'changed' && isDefault === true);
}

function findDifferenceByName(found: readonly ConfigDifference[], name: string, node: string): ConfigDifference {
  const known = found.filter(({ change }) => change !== 'added');
  const difference = known.find((one) => nameOf(one) === name);
  if (difference !== undefined) return difference;
  throw new IchorError('not-found', `${node} and the file do not differ in ${name}`, {
    hint: known.length === 0 ? 'They do not differ at all.' : `They differ in: ${known.map(nameOf).join(', ')}.`,
  });
}

function nameOf(difference: ConfigDifference): string {
  return changeText({ document: difference.document, path: difference.path, change: 'changed' });
}

function placeOf({ place = '' }: ConfigDifference): string {
  return place;
}

function looksSecret({ config }: RunningConfig, difference: ConfigDifference): boolean {
  const text = JSON.stringify(patchesFor(config, [placeOf(difference)]));

  return [SECRET, REDACTED, DIGEST_START].some((mark) => text.includes(mark));
}

/** Free text, and a value that may be a former variable's, is written into the cluster file only if the user has named the setting. */
function isPublic({ redactor }: IchorContext, { config }: RunningConfig, difference: ConfigDifference): boolean {
  const patches = patchesFor(config, [placeOf(difference)]);
  const leaves = patches.flatMap((patch) => leavesOfDocument(difference.document, patch));

  // Under `to`, a number or a single word counts as a value, and not as an id.
  const quoted = { patches, to: leaves.map(({ text }) => text) };

  return (
    leaves.every(({ document, keys }) => visibilityOf(settingAt(document, keys)) === 'public') &&
    redactor.redactForStorage(quoted) === quoted
  );
}

function whySkipped(running: RunningConfig, difference: ConfigDifference): string {
  const name = nameOf(difference);
  const skipped = `${name} was skipped, because it may be secret. Add it by hand, as a secret reference.`;
  if (looksSecret(running, difference)) return skipped;

  return `${skipped} If it holds no secret, run \`ichor import live ${running.node} ${shellWord(name)}\`.`;
}

interface Edit {
  readonly file: string;
  readonly after: string;
  readonly taken: readonly ConfigDifference[];
}

/** Verifies that the new patches reproduce the node's values, since Talos has special merge rules for some lists. */
async function refuseIneffectivePatches(
  context: IchorContext,
  compared: ComparisonInput,
  { file, after, taken }: Edit,
): Promise<void> {
  const { cluster, findings } = await loadConfigured({
    path: compared.cluster.file,
    readFile: (path) => (path === file ? after : readTextFile(resolve(context.cwd, path), path)),
  });
  const left = cluster === undefined ? taken : await differencesOf({ ...compared, cluster });
  const open = taken.filter(({ place }) => left.some((difference) => difference.place === place));
  const [error] = findings.filter(({ severity }) => severity === 'error');
  if (cluster !== undefined && !hasErrors(findings) && open.length === 0) return;

  throw new IchorError(
    'refused',
    `${taken.map(nameOf).join(', ')} cannot be written as a patch: ${error?.message ?? `${open.map(nameOf).join(', ')} would still differ`}`,
    { hint: 'Nothing was written. Add the setting by hand, under the matching key of the cluster file.' },
  );
}
