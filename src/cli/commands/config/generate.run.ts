import { existsSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { IchorError } from '../../../base/errors.ts';
import { wallClock } from '../../../base/system.ts';
import { NEWEST, releaseOf } from '../../../catalog/versions.ts';
import { generateBundle, parseBundle } from '../../../secrets/bundle.ts';
import { checkBundle, assertTalosAcceptsBundle, assertValidServiceAccountKey } from '../../../secrets/bundle-check.ts';
import { createPrivateFile, ensurePrivateFolder, replacePrivateFile } from '../../../secrets/private-file.ts';
import { createTalosContext } from '../../../secrets/talosconfig.ts';
import { createSystemSources } from '../../../secrets/system-sources.ts';
import { decryptSops, isSopsText } from '../../../secrets/sops/file.ts';
import { tagOf } from '../../../catalog/version.ts';
import { hasKubernetesDocuments, hasUnattendedInstall, parseContract } from '../../../talos/contract.ts';
import { generateConfig } from '../../../talos/generate/generate.ts';
import { patchConfig } from '../../../talos/patch/patch.ts';
import { VANILLA_SCHEMATIC_ID } from '../../../talos/schematic/schematic.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import type { IchorContext } from '../../context.ts';
import { readInput, readPatches } from '../../input.ts';
import { reportingInvisibleCharacters } from '../../invisible.ts';
import { print, say, stderrColours } from '../../output.ts';
import { checkEndpoint } from './endpoint.ts';
import { renderConfigFinding } from './finding-line.ts';
import { destinationsOf, type OutputType } from './generate-output.ts';
import type { GenerateFlags } from './route.ts';
import { unredacted } from '../../unredacted-output.ts';

export async function runGenerate(
  this: IchorContext,
  flags: GenerateFlags,
  name: string,
  endpoint: string,
): Promise<void> {
  const destinations = destinationsOf(flags);
  if (flags.withDocs || flags.withExamples)
    throw new IchorError('invalid-input', 'Ichor writes configs without comments', {
      hint: 'Omit --with-docs and --with-examples. `ichor explain` describes each field.',
    });

  const machines = flags.talosVersion ?? flags.talos ?? tagOf(NEWEST.patch);
  const talos = flags.talos ?? machines;
  const endpointWarning = checkEndpoint(endpoint, talos);
  if (endpointWarning !== undefined) say(this, `warning: ${endpointWarning}`);

  if (hasUnattendedInstall(parseContract(machines)) && flags.installDisk.startsWith('/dev/disk/'))
    say(
      this,
      `notice: ${flags.installDisk} is a symlink, so the configs select the disk by its symlinks. The selector that talosctl writes for a symlink matches no disk.`,
    );

  const bundle = await bundleFor(this, flags, machines);
  const generated = generateConfig({
    clusterName: name,
    endpoint,
    bundle,
    talos,
    contract: machines,
    kubernetes: flags.kubernetesVersion,
    options: generateOptionsFromFlags(flags, talos),
  });
  const client = await createTalosContext(bundle, { now: wallClock.date(), random: this.random });
  const common = flags.configPatch ?? [];
  const texts: Readonly<Record<OutputType, string>> = {
    controlplane: await applyPatchArguments(
      this,
      generated.controlplane,
      [...common, ...(flags.configPatchControlPlane ?? [])],
      talos,
    ),
    worker: await applyPatchArguments(this, generated.worker, [...common, ...(flags.configPatchWorker ?? [])], talos),
    talosconfig: generated.talosconfig(client),
  };

  // Check all paths before writing any, since the files must share the same secrets.
  const taken = destinations.find(({ path }) => path !== undefined && existsSync(resolve(this.cwd, path)));
  if (taken?.path !== undefined && !flags.force) throw alreadyExistsError(taken.path);

  for (const { type, path } of destinations) {
    if (path === undefined) print(unredacted(this), texts[type]);
    else await write(this, path, texts[type], flags.force);
  }
}

async function write(context: IchorContext, path: string, text: string, isForced: boolean): Promise<void> {
  const file = resolve(context.cwd, path);
  await ensurePrivateFolder(dirname(file));
  if (isForced) await replacePrivateFile(file, text);
  else if (!(await createPrivateFile(file, text))) throw alreadyExistsError(path);
  say(context, `Wrote ${path}`);
}

function alreadyExistsError(path: string): IchorError {
  return new IchorError('refused', `${path} already exists`, {
    hint: 'Use a different --output, or --force to overwrite.',
  });
}

async function bundleFor(context: IchorContext, flags: GenerateFlags, talos: string): Promise<SecretsBundle> {
  if (flags.withSecrets === undefined) {
    say(
      context,
      'warning: new secrets were generated for these files. For an existing cluster, pass its secrets with --with-secrets, or its nodes will reject these credentials.',
    );
    return generateBundle({ talos, now: wallClock.date(), random: context.random });
  }

  const bundle = parseBundle(await readDecryptedText(context, flags.withSecrets), flags.withSecrets);
  assertTalosAcceptsBundle(bundle, flags.withSecrets);
  assertValidServiceAccountKey(bundle, flags.withSecrets);
  for (const { message } of checkBundle(bundle, { now: wallClock.date() }))
    say(context, `warning: ${flags.withSecrets}: ${message}`);

  return bundle;
}

async function readDecryptedText(context: IchorContext, file: string): Promise<string> {
  const text = await readInput(context, file);
  if (!isSopsText(text)) return text;
  const { identities } = createSystemSources({ folder: context.cwd, env: context.env, signal: context.signal });
  return decryptSops(text, file, await identities());
}

/** The default installer image of that version's talosctl. */
function defaultInstaller(talos: string): string {
  const known = releaseOf(talos);
  const version = /\d+\.\d+\.\d/.test(talos) || known === undefined ? tagOf(talos) : tagOf(known.patch);
  if (!hasKubernetesDocuments(parseContract(talos))) return `ghcr.io/siderolabs/installer:${version}`;
  return `factory.talos.dev/metal-installer/${VANILLA_SCHEMATIC_ID}:${version}`;
}

function generateOptionsFromFlags(flags: GenerateFlags, talos: string) {
  const mirrors = nonEmptyEntries(flags.registryMirror).map((mirror) => {
    const host = mirror.slice(0, mirror.indexOf('='));
    const url = mirror.slice(mirror.indexOf('=') + 1);
    if (!mirror.includes('=')) throw new IchorError('invalid-input', `expected HOST=URL, got "${mirror}"`);
    return [host, url] as const;
  });
  const byHost = new Map<string, string[]>();
  for (const [host, url] of mirrors) byHost.set(host, [...(byHost.get(host) ?? []), url]);

  return {
    installDisk: flags.installDisk,
    findsLinks: true,
    installImage: flags.installImage ?? defaultInstaller(talos),
    certSANs: nonEmptyEntries(flags.additionalSans),
    dnsDomain: flags.dnsDomain,
    registryMirrors: byHost.size === 0 ? undefined : Object.fromEntries(byHost),
    discovery: flags.withClusterDiscovery,
    kubeSpan: flags.withKubespan || undefined,
    skipKubernetes: flags.skipK8sEtcd || undefined,
  };
}

/** Drops empty entries, which a script passes with an unset `"$SANS"`. */
function nonEmptyEntries(list: readonly string[] = []): readonly string[] {
  return list.filter((text) => text !== '');
}

async function applyPatchArguments(
  context: IchorContext,
  config: string,
  patches: readonly string[],
  talos: string,
): Promise<string> {
  if (patches.length === 0) return config;

  const texts = await readPatches(context, patches);
  const result = reportingInvisibleCharacters(context, texts, () =>
    patchConfig(config, texts, talos, { readsResult: true }),
  );
  for (const warning of result.warnings) say(context, `warning: ${warning.message}`);
  for (const notice of result.notices)
    say(context, renderConfigFinding({ ...notice, position: undefined }, 'patches', stderrColours(context)));

  return result.text;
}
