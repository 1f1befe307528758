/** `gitops` of the cluster file, with its references to secrets. */
import { mirrorOf, type ChartMirror } from './chart-mirror.ts';
import type { Cluster, SecretReference } from './model.ts';
import { resolveLocations } from './assemble-cni.ts';
import { isRecord } from './patch-facts.ts';
import { resolveRelativeToFile, parseSecretReference } from './secret-reference.ts';
import type { CredentialKind } from '../base/credential.ts';

/** The Flux for a file without a version, and the oldest Kubernetes that it accepts. It stays, so that a rebuild installs what ran before. */
export const DEFAULT_FLUX = { version: '2.9.4', kubernetes: '1.33' } as const;

/** Where `init` puts Flux' age key and its credential for Git. Only the user's keys open it. */
export const FLUX_SECRETS_FILE = 'flux.sops.yaml';
/** The public half of the deploy key, beside that file. */
export const PUBLIC_KEY_FILE = 'flux-deploy-key.pub';

export interface RepositoryWants {
  readonly version?: string;
  readonly repo?: string;
  readonly path?: string;
  readonly revision?: string;
  readonly credentials?: RepositoryCredentials;
  /** The path of a local checkout of the repository. */
  readonly checkout?: string;
  /** Manifests to install instead of the published ones. */
  readonly manifests?: readonly string[];
}

export interface RepositoryCredentials {
  readonly username?: string;
  readonly password?: SecretReference;
  readonly sshKey?: SecretReference;
  readonly knownHosts?: string;
}

export interface ArgoCdWants extends RepositoryWants {
  /** The name of the Helm release, for a first install. */
  readonly release?: string;
  readonly mirror?: ChartMirror;
  readonly values?: Readonly<Record<string, unknown>>;
  readonly labels?: Readonly<Record<string, string>>;
  readonly annotations?: Readonly<Record<string, string>>;
  /** If true, Argo CD also reads plain manifests from the subfolders of `path`. */
  readonly recurse?: boolean;
  readonly pullSecrets?: readonly PullSecret[];
}

export interface PullSecret {
  readonly name: string;
  readonly registry: string;
  readonly username: string;
  readonly password: SecretReference;
}

export interface FluxWants extends RepositoryWants {
  readonly ageKey?: SecretReference;
}

export function gitOpsOf({ gitops = {}, file }: Cluster): { readonly argocd?: ArgoCdWants; readonly flux?: FluxWants } {
  const { argocd, flux } = gitops;
  return {
    ...(isRecord(argocd) && { argocd: argoCdOf(argocd, file) }),
    ...(isRecord(flux) && { flux: fluxOf(flux, file) }),
  };
}

type RawSettings = Readonly<Record<string, unknown>>;

function argoCdOf(written: RawSettings, file: string): ArgoCdWants {
  const { values, labels, annotations, pullSecrets, recurse, release } = written;
  return {
    ...repositoryOf(written, file),
    mirror: mirrorOf(written, file),
    values: isRecord(values) ? values : undefined,
    release: typeof release === 'string' ? release : undefined,
    recurse: recurse === true ? recurse : undefined,
    labels: isRecord(labels) ? pickStrings(labels, Object.keys(labels)) : undefined,
    annotations: isRecord(annotations) ? pickStrings(annotations, Object.keys(annotations)) : undefined,
    pullSecrets: isRecord(pullSecrets) ? pullSecretsOf(pullSecrets, file) : undefined,
  };
}

function pullSecretsOf(written: RawSettings, file: string): readonly PullSecret[] {
  return Object.entries(written).flatMap(([name, login]) => {
    if (!isRecord(login)) return [];
    const password = parseSecretReference(login['password'], file);
    if (password === undefined) return [];
    return [{ name, registry: String(login['registry']), username: String(login['username']), password }];
  });
}

function fluxOf(written: RawSettings, file: string): FluxWants {
  return { ...repositoryOf(written, file), ...pickSecretReferences(written, ['ageKey'], file) };
}

function repositoryOf(written: RawSettings, file: string): RepositoryWants {
  const { credentials, checkout, manifests } = written;
  return {
    ...pickStrings(written, ['version', 'repo', 'path', 'revision']),
    ...(typeof checkout === 'string' && { checkout: resolveRelativeToFile(file, checkout) }),
    ...(Array.isArray(manifests) && { manifests: resolveLocations(manifests.map(String), file) }),
    ...(isRecord(credentials) && {
      credentials: {
        ...pickStrings(credentials, ['username', 'knownHosts']),
        ...pickSecretReferences(credentials, ['password', 'sshKey'], file),
      },
    }),
  };
}

function pickStrings(written: RawSettings, keys: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    keys.flatMap((key) => {
      const value = written[key];
      return typeof value === 'string' ? [[key, value] as const] : [];
    }),
  );
}

function pickSecretReferences(
  written: RawSettings,
  keys: readonly string[],
  file: string,
): Readonly<Record<string, SecretReference>> {
  return Object.fromEntries(
    keys.flatMap((key) => {
      const reference = parseSecretReference(written[key], file);
      return reference === undefined ? [] : [[key, reference] as const];
    }),
  );
}

/** The repository that charts can be looked up in, if the file names one. */
export function repositoryToRead(cluster: Cluster): RepositoryWants | undefined {
  const { argocd, flux } = gitOpsOf(cluster);
  // Without a revision, Argo CD follows the default branch, and Flux follows main.
  const repository = argocd ?? (flux && { revision: 'main', ...flux });
  return (repository?.repo ?? repository?.checkout) === undefined ? undefined : repository;
}

export interface GitOpsCredential {
  readonly kind: CredentialKind;
  readonly reference: SecretReference;
}

/** The secrets that the GitOps tool uses, each with what it must be. */
export function gitOpsCredentials(cluster: Cluster): readonly GitOpsCredential[] {
  const { argocd, flux } = gitOpsOf(cluster);
  const { repo = '', credentials = {} }: RepositoryWants = argocd ?? flux ?? {};

  // Over SSH, Flux takes `password` as the key's passphrase.
  const keyKind = flux?.credentials?.password === undefined ? 'ssh-key' : 'ssh-key-with-passphrase';
  return [
    ...credentialOf('password', credentials.password),
    ...(/^https?:/.test(repo) ? [] : credentialOf(keyKind, credentials.sshKey)),
    ...credentialOf('age-key', flux?.ageKey),
    ...(argocd?.pullSecrets ?? []).flatMap(({ password }) => credentialOf('password', password)),
  ];
}

function credentialOf(kind: CredentialKind, reference: SecretReference | undefined): readonly GitOpsCredential[] {
  return reference === undefined ? [] : [{ kind, reference }];
}
