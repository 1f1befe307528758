/**
 * What Cilium's Gateway controller needs from the cluster. Without its CRDs the operator turns that controller off and stays Ready, and a
 * GatewayClass keeps its old status. So only a check before the update protects the Gateways.
 */
import { fieldsOf, type Fields } from '../base/record.ts';
import { isAtLeastMinor, minorOf, tryParseVersion } from '../catalog/version.ts';
import { GATEWAY_CLASSES } from '../kubernetes/kinds/gateways.ts';
import { listKind } from '../kubernetes/kinds/kind.ts';
import { currentCondition } from '../kubernetes/kinds/reported.ts';
import type { ObjectServer } from '../kubernetes/port.ts';
import type { LiveAddon } from './live-addon.ts';
import type { Recipe } from './recipe.ts';

const GROUP = 'gateway.networking.k8s.io';
const CORE_KINDS = ['v1/GatewayClass', 'v1/Gateway', 'v1/HTTPRoute', 'v1/GRPCRoute'];

/** The kinds that the operator requires (cilium/cilium operator/pkg/gateway-api), newest minor first. */
const REQUIRED_KINDS = [
  { since: '1.20', kinds: [...CORE_KINDS, 'v1/TLSRoute', 'v1/ReferenceGrant', 'v1/BackendTLSPolicy'] },
  { since: '1.16', kinds: [...CORE_KINDS, 'v1beta1/ReferenceGrant'] },
] as const;

export const NO_GATEWAY_API =
  'the cluster lacks the Gateway API CRDs, so Cilium gets no GatewayClass: install them, restart the Deployment cilium-operator, and keep the GatewayClass `cilium` beside your Gateways';

export interface GatewayApiState {
  readonly hasCrds: boolean;
  /** The required kinds that the cluster does not serve, as `version/Kind`. */
  readonly missing: readonly string[];
  /** Those of them that the running Cilium does not need. An update is refused for these. */
  readonly newlyMissing: readonly string[];
}

export function usesGatewayApi({ product, source }: Recipe): boolean {
  return product === 'cilium' && source.kind === 'chart' && isEnabledIn(source.values);
}

/** `version` is the one to install. If it is unknown, no kind counts as missing. */
export async function readGatewayApi(
  server: ObjectServer,
  { release, version: running }: LiveAddon,
  version: string | undefined,
  signal: AbortSignal,
): Promise<GatewayApiState> {
  const served: string[] = [];
  for (const api of ['v1', 'v1beta1'])
    served.push(...(await server.kinds(`${GROUP}/${api}`, { signal })).map(({ kind }) => `${api}/${kind}`));
  const missing = requiredKinds(version).filter((kind) => !served.includes(kind));
  const known = release !== undefined && isEnabledIn(release.values) ? requiredKinds(running) : [];
  const isUpdate = release !== undefined && served.length > 0;

  return {
    hasCrds: served.length > 0,
    missing,
    newlyMissing: isUpdate ? missing.filter((kind) => !known.includes(kind)) : [],
  };
}

export function oldCrdsText(version: string, kinds: readonly string[]): { message: string; hint: string } {
  const names = kinds.map((kind) => kind.split('/').toReversed().join(' '));
  return {
    message: `Cilium ${version} serves no Gateways with the cluster's Gateway API CRDs, which lack ${names.join(', ')}`,
    hint: `Update the CRDs first, as ${upgradeGuideOf(version)} describes. Back up any TLSRoutes before that.`,
  };
}

export function upgradeGuideOf(version: string): string {
  return `https://docs.cilium.io/en/v${minorOf(version)}/operations/upgrade/`;
}

/** The names of the GatewayClasses that Cilium has accepted. The chart's own is left out if the recipe tells Helm to delete it. */
export async function acceptedClasses(
  server: ObjectServer,
  signal: AbortSignal,
  { source }: Partial<Recipe> = {},
): Promise<readonly string[]> {
  const gatewayApi = fieldsOf(source?.kind === 'chart' ? source.values['gatewayAPI'] : undefined);
  const dropsOwn = String(fieldsOf(gatewayApi['gatewayClass'])['create']) === 'false';

  return (await listKind(server, GATEWAY_CLASSES, { signal }))
    .filter(({ spec }) => spec.controllerName === 'io.cilium/gateway-controller')
    .filter((one) => currentCondition(one, 'Accepted')?.status === 'True')
    .filter(({ metadata }) => !dropsOwn || metadata.annotations['meta.helm.sh/release-name'] === undefined)
    .map(({ metadata }) => metadata.name);
}

function isEnabledIn(values: Fields): boolean {
  return String(fieldsOf(values['gatewayAPI'])['enabled']) === 'true';
}

function requiredKinds(version = ''): readonly string[] {
  if (tryParseVersion(version) === undefined) return [];
  return REQUIRED_KINDS.find(({ since }) => isAtLeastMinor(version, since))?.kinds ?? [];
}
