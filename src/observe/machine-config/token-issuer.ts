/**
 * Keeps a running cluster's issuer of service account tokens when its endpoint changes. Talos derives the issuer and the audience from the
 * endpoint, and an API server with new ones refuses the token of every running pod. Both are only names: nothing has to answer there.
 */
import { fieldsOf, type Fields } from '../../base/record.ts';
import { controlPlanes, type Cluster, type NodeSpec } from '../../spec/model.ts';
import { configValues } from '../../talos/config-values.ts';
import { valueAt } from '../../talos/effective/accessors.ts';
import { parseConfig } from './canonical.ts';
import { editConfig } from './edit-config.ts';
import type { WantedConfig } from './wanted-config.ts';

const ISSUER = 'service-account-issuer';
const AUDIENCES = 'api-audiences';
const ACCOUNTS = 'KubeServiceAccountConfig';

export interface KeptIssuer {
  readonly url: string;
  /** The API server's arguments that get the URL in a config without KubeServiceAccountConfig. */
  readonly args: readonly string[];
}

/** The `iss` and `aud` of the tokens that an API server with this config issues. */
export function tokenClaimsOf(config: string): { readonly iss: string; readonly aud: readonly string[] } {
  const args = apiServerArguments(config);
  const url = defaultUrl(config);
  const accepted = valueAt(parseConfig(config).get(ACCOUNTS), 'accepted', 'audiences');
  const [iss = url] = [args[ISSUER] ?? url].flat().map(String);
  return { iss, aud: [args[AUDIENCES] ?? accepted ?? url].flat().map(String).join().split(',') };
}

/**
 * The issuer to keep, given the running configs by node. Undefined if it is the endpoint, or if a patch sets it. A control plane that got its
 * config from a file or a boot server has the endpoint as its issuer, so any other value is the cluster's.
 */
export function issuerToKeep(
  cluster: Cluster,
  rendered: ReadonlyMap<string, WantedConfig>,
  running: ReadonlyMap<string, string>,
): KeptIssuer | undefined {
  for (const node of controlPlanes(cluster)) {
    const config = running.get(node.name);
    const wanted = rendered.get(node.name)?.config;
    if (config === undefined || wanted === undefined || patchesIssuerUrl(node)) continue;
    const kept = issuerIn(config, wanted);
    if (kept.args.length > 0 && URL.canParse(kept.url) && kept.url !== defaultUrl(wanted)) return kept;
  }
  return undefined;
}

export function withKeptIssuer(
  cluster: Cluster,
  rendered: ReadonlyMap<string, WantedConfig>,
  kept: KeptIssuer | undefined,
): ReadonlyMap<string, WantedConfig> {
  if (kept === undefined) return rendered;

  const all = new Map(rendered);
  for (const { name, talos } of controlPlanes(cluster)) {
    const wanted = rendered.get(name);
    if (wanted !== undefined)
      all.set(
        name,
        mapForms(wanted, (form) => withIssuer(form, kept, talos)),
      );
  }

  return all;
}

function patchesIssuerUrl({ patches }: NodeSpec): boolean {
  return patches
    .flatMap(({ text }) => configValues(text) ?? [])
    .some(
      (document) => valueAt(document, 'kind') === ACCOUNTS && valueAt(document, 'issuer', 'issuerURL') !== undefined,
    );
}

function issuerIn(running: string, wanted: string): KeptIssuer {
  const own = apiServerArguments(running);
  const unpatched = [ISSUER, AUDIENCES].filter((name) => apiServerArguments(wanted)[name] === undefined);
  const [first, ...others] = unpatched.map((name) => own[name]);
  const wasKept = typeof first === 'string' && others.every((value) => value === first);
  const url = wasKept ? first : defaultUrl(running);
  return { url, args: unpatched.filter((name) => (own[name] ?? url) === url) };
}

/** The issuer and audience that apply without arguments. */
function defaultUrl(config: string): string {
  const documents = parseConfig(config);
  const url =
    valueAt(documents.get(ACCOUNTS), 'issuer', 'issuerURL') ??
    valueAt(documents.get('v1alpha1'), 'cluster', 'controlPlane', 'endpoint');
  return typeof url === 'string' ? url : '';
}

function apiServerArguments(config: string): Fields {
  const documents = parseConfig(config);
  return fieldsOf(
    valueAt(documents.get('KubeAPIServerConfig'), 'extraArgs') ??
      valueAt(documents.get('v1alpha1'), 'cluster', 'apiServer', 'extraArgs'),
  );
}

function withIssuer(config: string, { url, args }: KeptIssuer, talos: string): string {
  return editConfig(config, talos, (documents) => {
    const accounts = documents.get(ACCOUNTS);
    if (accounts !== undefined) accounts.setIn(['issuer', 'issuerURL'], url);
    else for (const name of args) documents.get('v1alpha1')?.setIn(['cluster', 'apiServer', 'extraArgs', name], url);
  });
}

/** Changes each form once, since every poll of a node asks for the older ones. */
function mapForms(wanted: WantedConfig, change: (form: string) => string): WantedConfig {
  const { config, released, older } = wanted;
  const cache = new Map<string, string>();
  const changed = (form: string): string => {
    const result = cache.get(form) ?? change(form);
    cache.set(form, result);
    return result;
  };

  return {
    ...wanted,
    config: changed(config),
    ...(released !== undefined && { released: changed(released) }),
    ...(older !== undefined && { older: (running?: string) => older(running).map(changed) }),
  };
}
