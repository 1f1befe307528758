import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { ownKeyProtection } from '../../../app/credentials/own-key.ts';
import { loadFile } from '../../../app/project/cluster-file.ts';
import { defaultFile } from '../../../app/project/default-file.ts';
import { IchorError } from '../../../base/errors.ts';
import { plural } from '../../../base/plural.ts';
import { wallClock } from '../../../base/system.ts';
import {
  bundleFromKubernetesPki,
  bundleFromMachineConfig,
  bundleFromTerraform,
} from '../../../secrets/bundle-extract.ts';
import {
  createBundle,
  loadRequiredBundle,
  type BundleProtection,
  type CreateBundleOptions,
} from '../../../secrets/bundle-file.ts';
import { readOptionalFile } from '../../../secrets/private-file.ts';
import { createSystemSources } from '../../../secrets/system-sources.ts';
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import type { IchorContext } from '../../context.ts';
import { readInput } from '../../input.ts';
import { printJson, say } from '../../output.ts';
import { readNodeConfig } from './from-node.ts';
import type { GenerateSecretsFlags, ImportSecretsFlags, WriteFlags } from './route.ts';
import { readAs } from '../../../app/project/other-files.ts';
import { BUNDLE_KIND } from '../../../spec/other-file.ts';
import { identitiesOf } from '../../../app/credentials/secrets.ts';
import { reportAccess } from '../../../app/credentials/file-access.ts';
import { NEWEST } from '../../../catalog/versions.ts';
import type { Cluster } from '../../../spec/model.ts';
import { oldestTalosOf } from '../../../spec/node-features.ts';
import { noteGeneratedBundle } from '../../../app/credentials/new-bundle.ts';

export async function runGenerateSecrets(this: IchorContext, flags: GenerateSecretsFlags): Promise<void> {
  await write(this, flags, { kind: 'new', talos: flags.talosVersion ?? (await localTalosVersion(this)) });
}

export async function runImportSecrets(this: IchorContext, flags: ImportSecretsFlags): Promise<void> {
  await write(this, flags, { kind: 'given', bundle: await importedBundle(this, flags) });
}

async function bundleProtectionFromFlags(
  context: IchorContext,
  { plaintext, age, ownKey }: WriteFlags,
): Promise<BundleProtection | undefined> {
  if (ownKey && (plaintext || age !== undefined))
    throw new IchorError('invalid-input', '--own-key cannot be combined with --age or --plaintext');
  if (plaintext) return { kind: 'plaintext' };
  if (age !== undefined) return { kind: 'recipients', recipients: age };
  return ownKey ? ownKeyProtection(context) : undefined;
}

async function write(context: IchorContext, flags: WriteFlags, content: CreateBundleOptions['content']): Promise<void> {
  // With any other path than that of the cluster file, `apply` would create a second bundle.
  const named = (await localCluster(context))?.secrets;
  const to = flags.to ?? named ?? 'secrets.sops.yaml';
  if (to === '-')
    throw new IchorError('invalid-input', 'a secrets bundle is written to a file, not to standard output', {
      hint: 'Specify the file with --to.',
    });

  const protection = await bundleProtectionFromFlags(context, flags);
  const created = await createBundle({
    path: resolve(context.cwd, to),
    now: wallClock.date(),
    random: context.random,
    identities: identitiesOf(context, undefined),
    content,
    protection,
  });
  if (content.kind === 'new') await noteGeneratedBundle(context, created.bundle);

  for (const warning of created.warnings) say(context, `warning: ${warning}`);
  await reportAccess(context, to);
  if (flags.output === 'json') return printJson(context, { file: to, isEncrypted: created.isEncrypted });

  const next = to === named ? '' : ` Add \`secrets: ${to}\` to the cluster file.`;
  say(context, `Wrote ${to}${created.isEncrypted ? ', encrypted' : ' in the clear'}.${next}`);
}

/** The cluster of the default cluster file, if that file exists and is valid. */
async function localCluster(context: IchorContext): Promise<Cluster | undefined> {
  return existsSync(resolve(context.cwd, defaultFile(context.cwd))) ? (await loadFile(context)).cluster : undefined;
}

/** The version that decides the key types of a new bundle. */
async function localTalosVersion(context: IchorContext): Promise<string> {
  const cluster = await localCluster(context);

  return cluster === undefined ? NEWEST.patch : oldestTalosOf(cluster);
}

async function importedBundle(context: IchorContext, flags: ImportSecretsFlags): Promise<SecretsBundle> {
  const { fromNode, fromControlplaneConfig, fromKubernetesPki, fromTerraform, fromBundle } = flags;
  const given = [fromNode, fromControlplaneConfig, fromKubernetesPki, fromTerraform, fromBundle].filter(
    (source) => source !== undefined,
  );
  if (given.length !== 1) {
    throw new IchorError(
      'invalid-input',
      given.length === 0 ? 'no source for the secrets was specified' : 'more than one source was specified',
      {
        hint: 'Pass one of --from-node, --from-controlplane-config, --from-kubernetes-pki, --from-terraform, --from-bundle.',
      },
    );
  }

  if (fromKubernetesPki !== undefined) {
    return bundleFromKubernetesPki(resolve(context.cwd, fromKubernetesPki), {
      readFile: readOptionalFile,
      talos: flags.talosVersion ?? (await localTalosVersion(context)),
      now: wallClock.date(),
      random: context.random,
    });
  }

  if (fromTerraform !== undefined) {
    const expected = {
      what: 'the output of Terraform',
      kinds: ['terraform-json', 'terraform-state', 'bundle'],
    } as const;
    return readAs(context.cwd, fromTerraform, expected, async () =>
      bundleFromTerraform(await readInput(context, fromTerraform), fromTerraform),
    );
  }

  if (fromBundle !== undefined) {
    const { identities, exec } = createSystemSources({ folder: context.cwd, env: context.env, signal: context.signal });
    const source = { path: resolve(context.cwd, fromBundle), identities, exec };
    return (await readAs(context.cwd, fromBundle, BUNDLE_KIND, () => loadRequiredBundle(source))).bundle;
  }

  if (fromNode !== undefined) return extractCompleteBundle(await readNodeConfig(context, fromNode, flags), fromNode);

  const file = fromControlplaneConfig ?? '';
  const expected = { what: 'a control plane’s plain config', kinds: ['controlplane', 'worker'] } as const;
  return readAs(context.cwd, file, expected, async () => extractCompleteBundle(await readInput(context, file), file));
}

/** Extracts a complete bundle, or throws an error that lists the missing secrets. */
function extractCompleteBundle(config: string, source: string): SecretsBundle {
  const extraction = bundleFromMachineConfig(config, source);
  if (extraction.kind === 'bundle') return extraction.bundle;

  const { found, missing, explanation } = extraction;
  throw new IchorError(
    'invalid-input',
    `${source} does not hold all secrets of the cluster: ${missing.join(', ')} ${plural(missing.length, 'is', 'are')} missing`,
    { hint: `${explanation} It holds ${found.length === 0 ? 'none' : found.join(', ')}.` },
  );
}
