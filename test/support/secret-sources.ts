/** The keys of the schema that may lead to a secret, and for each a cluster file with a canary there. */
import * as z from 'zod';
import { schemaKeys } from '../../src/spec/schema/keys.ts';
import { referenceOrText, secretReference } from '../../src/spec/schema/scalars.ts';

/** The reference that each row uses. A row with a file names `canary.yaml`, which has one Secret. */
const REF = '{ env: CANARY }';
const FILES = '[canary.yaml]';

export interface SourceRow {
  /** Top-level keys. One that begins with two spaces belongs under `network`. */
  readonly keys: string;
  /** Only this computer uses the secret, so no cluster can quote it. */
  readonly isLocal?: true;
  /** The file's Secrets count even if it is not encrypted. */
  readonly mayBeClear?: true;
}

const device = (kind: string, credentials = REF): SourceRow => ({
  keys: `power: { ${kind}: { address: 10.0.9.1, credentials: ${credentials} } }`,
  isLocal: true,
});
const gitOps = (tool: string, keys: string): SourceRow => ({
  keys: `gitops: { ${tool}: { repo: "https://git.example/ops", ${keys} } }`,
});
const bucket = (key: string): string => `backup: { to: "s3://backups/home", s3: { ${key}: ${REF} } }`;

/** By the key's entry in the reference. */
export const SOURCE_ROWS: Readonly<Record<string, readonly SourceRow[]>> = {
  variables: [{ keys: `variables: { DOMAIN: ${REF} }` }],
  features: [
    { keys: `features: { tailscale: { authKey: ${REF} } }` },
    { keys: `features: { tailscale: { environment: { TS_CLIENT_SECRET: ${REF} } } }` },
  ],
  'features.NAME.install.manifests': [{ keys: `features: { local-path: { install: { manifests: ${FILES} } } }` }],
  'network.cni.manifests': [{ keys: `  cni: { manifests: ${FILES} }` }],
  'network.cni.calico.manifests': [{ keys: `  cni: { calico: { manifests: ${FILES} } }` }],
  'bootstrap.secrets': [{ keys: `bootstrap: { secrets: ${FILES} }`, mayBeClear: true }],
  'bootstrap.secrets[].file': [{ keys: 'bootstrap: { secrets: [{ file: canary.yaml }] }', mayBeClear: true }],
  'bootstrap.secrets[].data': [{ keys: `bootstrap: { secrets: [{ name: own, data: { token: ${REF} } }] }` }],
  'bootstrap.crds[].manifests': [{ keys: `bootstrap: { crds: [{ name: own, manifests: ${FILES} }] }` }],
  'keep.file': [{ keys: 'keep: { secrets: [default/key], file: canary.yaml }', mayBeClear: true }],
  'gitops.argocd.credentials.password': ['argocd', 'flux'].map((tool) =>
    gitOps(tool, `credentials: { password: ${REF} }`),
  ),
  'gitops.argocd.credentials.sshKey': ['argocd', 'flux'].map((tool) => gitOps(tool, `credentials: { sshKey: ${REF} }`)),
  'gitops.argocd.pullSecrets.NAME.password': [
    gitOps('argocd', `pullSecrets: { own: { registry: r.example, username: me, password: ${REF} } }`),
  ],
  'gitops.argocd.manifests': [gitOps('argocd', `manifests: ${FILES}`)],
  'gitops.flux.manifests': [gitOps('flux', `manifests: ${FILES}`)],
  'gitops.flux.ageKey': [gitOps('flux', `ageKey: ${REF}`)],
  'chartLogins.NAME.password': [{ keys: `chartLogins: { charts.lan: { username: me, password: ${REF} } }` }],
  ...Object.fromEntries(
    ['accessKeyId', 'secretAccessKey'].map((key) => [
      `backup.s3.${key}`,
      [{ keys: bucket(key), isLocal: true }, { keys: `${bucket(key)}\nfeatures: { etcd-backup: true }` }],
    ]),
  ),
  'proxmox.token': [{ keys: `proxmox: { url: "https://pve.lan:8006", host: pve, token: ${REF} }`, isLocal: true }],
  'power.command.env': [{ keys: `power: { command: { on: [wake], env: { LOGIN: ${REF} } } }`, isLocal: true }],
  'power.shelly.credentials': [device('shelly'), device('tasmota')],
  'power.shelly.credentials.password': [device('shelly', `{ username: me, password: ${REF} }`)],
  ...Object.fromEntries(
    ['redfish', 'ipmi', 'pikvm', 'amt'].map((kind) => [`power.${kind}.credentials`, [device(kind)]]),
  ),
};

/** Keys that only look like a source, each with what it is instead. */
export const OTHER_KEYS: Readonly<Record<string, string>> = {
  secrets: 'the bundle, which the redactor learns when a command opens it',
  'image.meta[].key': 'a number',
  'proxmox.tokenId': 'the public name of a token',
  'keep.secrets': 'names of Secrets',
  'bootstrap.crds[].helmfile': 'a list of releases, which is never decrypted',
  'bootstrap.releases[].helmfile': 'a list of releases, which is never decrypted',
  'gitops.argocd.credentials': 'a map of other keys',
  'gitops.flux.credentials': 'a map of other keys',
  'gitops.argocd.pullSecrets': 'a map of other keys',
};

/** A path is only a string to the schema, so a key that names a file or a secret must be accounted for too. `features` has free maps. */
const SUSPECT_NAME = /(?:secret|passw|token|credential)[^.]*$|(?:keys?|files?|manifests|^features)$/i;

/** The entries of the keys that take a reference, or whose name suggests a secret. */
export function possibleSources(): readonly string[] {
  const found = schemaKeys().filter(({ entry, schema }) => takesReference(schema) || SUSPECT_NAME.test(entry));
  return [...new Set(found.map(({ entry }) => entry))];
}

function takesReference(schema: z.core.$ZodType): boolean {
  if (schema === secretReference || schema === referenceOrText) return true;
  if (schema instanceof z.ZodOptional) return takesReference(schema.unwrap());
  if (schema instanceof z.ZodUnion) return schema.options.some(takesReference);
  if (schema instanceof z.ZodArray) return takesReference(schema.element);
  return schema instanceof z.ZodRecord && takesReference(schema.valueType);
}
