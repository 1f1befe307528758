/** Renders the bootstrap chain on this computer, in order, and reports what would fail. It needs no cluster, and changes nothing. */
import { IchorError, messageOf } from '../../base/errors.ts';
import { timeoutSignal } from '../../base/system.ts';
import { isCrd, objectText, readManifests, referenceOf } from '../../kubernetes/addons/manifests.ts';
import { map } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import { isLocalChart, renderChart, type ChartPreview } from '../../addons/helm/commands.ts';
import { withLogin } from '../../addons/helm/login.ts';
import type { HelmCommand } from '../../addons/helm/port.ts';
import { installsRelease, type Recipe } from '../../addons/recipe.ts';
import { wantedVersion } from '../../addons/release-changes.ts';
import type { AddonSources } from '../../addons/sources.ts';
import type { Forecast } from '../../addons/chain/forecast.ts';
import { clusterIpsOf, isDnsService } from '../../addons/dns-service.ts';
import { isInServiceRange } from '../../spec/cluster-dns.ts';
import { ENFORCE_LABEL, needsPrivileges } from '../../addons/pod-security.ts';
import { secretManifest } from '../../addons/secrets.ts';
import { ciliumFindings } from './chain-cilium.ts';

export interface ChainCheck {
  readonly sources: AddonSources;
  readonly kubernetes: string;
  /** The cluster before the first of the recipes. The check adds each recipe to it. */
  readonly forecast: Forecast;
  readonly signal: AbortSignal;
  /** Adds what the recipe takes from Git. */
  complete(recipe: Recipe): Promise<Recipe>;
}

type Rendered = Pick<ChartPreview, 'crds' | 'objects'>;

const RENDER_TIMEOUT_MS = 120_000;
const FAILS = { ...byRule('bootstrap-fails'), certain: 'always' } as const;

/** Each finding names its add-on, and has `certain` only if the install cannot succeed. */
export async function checkChain(recipes: readonly Recipe[], check: ChainCheck): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  const sync = recipes.find(({ onlySyncs }) => onlySyncs);
  let toolNamespace = sync?.source.namespace;
  let dnsOwner: Recipe | undefined;

  for (const written of recipes) {
    const found: Finding[] = [];
    let recipe = written;

    try {
      recipe = await check.complete(written);
      if (recipe.item?.role === sync?.product) toolNamespace = recipe.source.namespace;
      found.push(...addToForecast(recipe, await render(recipe, check), check.forecast));
    } catch (reason) {
      check.signal.throwIfAborted();
      found.push(renderFailure(recipe, reason, check.forecast));
      check.forecast.secrets = undefined;
      check.forecast.mayHaveOtherCrds ||= recipe.item?.role !== 'secrets';
      check.forecast.mayHaveOtherWorkloads ||= recipe.needsNoNetwork !== true && recipe.name !== 'gitops';
    }

    if (recipe.name === 'gitops') found.push(...syncFindings(recipe, toolNamespace, check.forecast));
    findings.push(...found.map((finding) => ({ ...finding, addon: written.name })));
    dnsOwner ??= check.forecast.dnsService && recipe;
  }

  return [...findings, ...missingDnsFindings(recipes, dnsOwner, check.forecast)];
}

async function render(
  recipe: Recipe,
  { sources, kubernetes, forecast, signal: parent }: ChainCheck,
): Promise<Rendered> {
  const signal = timeoutSignal(RENDER_TIMEOUT_MS, parent);
  const version = wantedVersion(recipe, undefined);
  const source = (version === undefined ? undefined : recipe.sourceFor?.(version)) ?? recipe.source;
  if (source.kind === 'files') {
    const objects: Manifest[] = [];
    for (const place of source.places.map((one) => one.replaceAll('VERSION', version ?? '')))
      objects.push(...readManifests(await sources.readFile(place, signal), place));
    return { crds: objects.filter(isCrd), objects: objects.filter((object) => !isCrd(object)) };
  }

  const { template, chartLogin } = sources;
  if (template === undefined) throw new IchorError('failed', 'no Helm is available without a cluster');

  const helm = async (command: HelmCommand): Promise<string> =>
    template(chartLogin === undefined ? command : await withLogin(command, chartLogin), signal);

  // A release's hooks may create CRDs for later ones.
  const target = { kubernetes, apis: [...forecast.apis], hasHooks: installsRelease(recipe) };
  return renderChart(helm, { ...source, version }, target).catch(async (reason: unknown) => {
    const lacksHelm = reason instanceof IchorError && reason.code === 'not-found';
    // An unrendered item of `bootstrap` needs a consent anyway.
    if (!lacksHelm || recipe.follows !== undefined || version === undefined) throw reason;
    const isMissing = await sources.lacksVersion?.(source, version, signal).catch(() => false);
    throw isMissing === true ? new IchorError('failed', `version ${version} was not found in its repository`) : reason;
  });
}

function addToForecast(recipe: Recipe, { crds, objects }: Rendered, forecast: Forecast): readonly Finding[] {
  if (recipe.item?.role === 'crds') {
    const definitions = [...crds, ...objects].filter(isCrd);
    forecast.add(definitions);
    const hint = 'Many charts need a value for their CRDs, such as `crds.enabled: true`.';
    return definitions.length > 0
      ? []
      : [{ ...byRule('bootstrap-needs-crds'), message: `${recipe.title} is empty`, hint }];
  }

  // Helm resolves every kind before it creates anything, so only `crds/` helps the chart itself. Plain manifests wait for their operator.
  forecast.add(installsRelease(recipe) ? crds : [...crds, ...objects], recipe.source.namespace);
  const installed = objects.filter(({ metadata }) => metadata.annotations?.['helm.sh/hook'] === undefined);
  const findings = [
    ...crdFindings(recipe, installed, forecast),
    ...ciliumFindings(recipe, installed, forecast),
    ...podFindings(recipe, installed),
  ];
  forecast.add(recipe.item?.role === 'namespaces' ? recipe.objects : objects, recipe.source.namespace);
  if (recipe.name === 'cni') forecast.privilegedNamespaces?.add(recipe.source.namespace);

  return [
    ...findings,
    ...podSecurityFindings(recipe, installed, forecast),
    ...secondDnsFindings(recipe, installed, forecast),
    ...serviceRangeFindings(recipe, installed, forecast),
  ];
}

function podSecurityFindings(
  { title, source, item }: Recipe,
  objects: readonly Manifest[],
  forecast: Forecast,
): readonly Finding[] {
  const { privilegedNamespaces, mayHaveOtherWorkloads, hasSync } = forecast;
  if (item === undefined || privilegedNamespaces === undefined) return [];

  const namespaceOf = ({ metadata }: Manifest): string => metadata.namespace ?? source.namespace;
  const refused = objects.filter(needsPrivileges).find((one) => !privilegedNamespaces.has(namespaceOf(one)));
  if (refused === undefined) return [];

  const namespace = namespaceOf(refused);
  return [
    {
      ...byRule('bootstrap-fails'),
      message: `${refused.kind} ${refused.metadata.name} of ${title} needs privileges, which Pod Security refuses in the namespace ${namespace}`,
      hint: `Add \`{ name: ${namespace}, labels: { ${ENFORCE_LABEL}: privileged } }\` to \`bootstrap.namespaces\`.`,
      // An unread manifest or Git may label the namespace.
      certain: !mayHaveOtherWorkloads && !hasSync ? 'in-new-cluster' : undefined,
    },
  ];
}

const TALOS_DNS = ['Deployment coredns', 'ConfigMap coredns', 'ServiceAccount coredns', 'Service kube-dns'];

function secondDnsFindings(
  { title, source }: Recipe,
  objects: readonly Manifest[],
  forecast: Forecast,
): readonly Finding[] {
  const taken = objects
    .filter(({ metadata }) => (metadata.namespace ?? source.namespace) === 'kube-system')
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`)
    .find((name) => TALOS_DNS.includes(name));
  if (!forecast.hasTalosDns || source.kind !== 'chart' || taken === undefined) return [];

  const message = `${title} has the ${taken}, which belongs to the CoreDNS of Talos`;
  return [
    {
      ...FAILS,
      certain: 'in-new-cluster',
      message,
      hint: 'Remove the release, or turn off the CoreDNS of Talos: add `{ cluster: { coreDNS: { disabled: true } } }` to `patches`.',
    },
  ];
}

function serviceRangeFindings({ title }: Recipe, objects: readonly Manifest[], forecast: Forecast): readonly Finding[] {
  const { dns, hasOtherRanges } = forecast;
  return objects.flatMap((service): readonly Finding[] => {
    const ip =
      service.kind === 'Service' ? clusterIpsOf(service).find((one) => !isInServiceRange(one, dns)) : undefined;
    if (ip === undefined || hasOtherRanges) return [];

    const asked = isDnsService(service) ? dns.addresses.find((one) => isInServiceRange(one, dns)) : undefined;
    const advice = asked === undefined ? 'an address of that range' : `${asked} if it is the cluster's DNS`;

    return [
      {
        ...FAILS,
        // A running cluster may have a ServiceCIDR.
        certain: 'in-new-cluster',
        message: `the Service ${service.metadata.name} of ${title} has the address ${ip}, outside the Service range ${dns.serviceRanges.join(', ')}`,
        hint: `Set its \`clusterIP\` to ${advice}.`,
      },
    ];
  });
}

/** `owner` is the first recipe with a Service on port 53. Without a first sync the install succeeds, and the user may add a DNS server later. */
function missingDnsFindings(
  recipes: readonly Recipe[],
  owner: Recipe | undefined,
  { dns, hasDns, hasSync, hasTalosDns, dnsService, mayHaveOtherWorkloads, hasOtherRanges }: Forecast,
): readonly Finding[] {
  const sync = hasSync ? recipes.find(({ name }) => name === 'gitops') : undefined;
  const affected = sync ?? owner;
  if (affected === undefined || hasDns || mayHaveOtherWorkloads) return [];

  const own = dnsService === undefined ? [] : clusterIpsOf(dnsService);
  // The finding about the Service's range says it all, and stops a new cluster.
  if (!hasOtherRanges && own.some((ip) => !isInServiceRange(ip, dns))) return [];

  const [asked] = dns.addresses;
  const lead = sync === undefined ? 'pods will resolve no names' : `${sync.title} needs the cluster's DNS`;
  const base = {
    ...byRule('bootstrap-without-dns'),
    addon: affected.name,
    certain: sync ? ('always' as const) : undefined,
  };
  if (dnsService === undefined)
    return [
      {
        ...base,
        message: `${lead}, but neither Talos nor a release of the chain has a DNS Service at ${asked}, the kubelet's \`clusterDNS\``,
        hint: `Add your DNS chart to \`bootstrap.releases\` after the CNI, or ${hasTalosDns ? 'remove `clusterDNS`' : 'leave CoreDNS on'}.`,
      },
    ];

  return [
    {
      ...base,
      message: `${lead}: the kubelet's \`clusterDNS\` is ${asked}, but the Service ${dnsService.metadata.name} has ${own.join(', ') || 'no fixed address'}`,
      hint: `Set the \`clusterIP\` of that Service to ${asked}.`,
    },
  ];
}

/** Call it once the forecast has the whole chain. */
function syncStartFindings({ title, onlySyncs }: Recipe, forecast: Forecast): readonly Finding[] {
  const { secrets, logins, hasSync, mayHaveOtherWorkloads } = forecast;
  if (secrets === undefined || mayHaveOtherWorkloads) return [];
  if (onlySyncs && !hasSync) {
    const message = `${title} will not start: neither a release nor \`gitops\` specifies a repository`;
    return [{ ...byRule('bootstrap-fails'), message, hint: 'Set `repo` under `gitops`.' }];
  }

  return [...logins]
    .filter((login) => !secrets.has(login))
    .map((login) => ({
      ...byRule('bootstrap-fails'),
      message: `${title} needs the Secret ${login}, and nothing in the chain creates it`,
      hint: 'Add its file to `bootstrap.secrets`.',
      // With several sources, the first sync may bring the login for another.
      certain: forecast.sourceCount === 1 ? 'in-new-cluster' : undefined,
    }));
}

function crdFindings({ title }: Recipe, objects: readonly Manifest[], forecast: Forecast): readonly Finding[] {
  const missing = forecast.missingKinds(objects);
  if (missing.length === 0) return [];

  const doubt = forecast.mayHaveOtherCrds ? ', unless an operator or a manifest that Ichor has not read does' : '';
  return [
    {
      ...byRule('bootstrap-needs-crds'),
      message: `${title} needs the CRD of ${missing.join(', ')}, and nothing before it installs that${doubt}`,
      hint: 'Add the chart or manifest with that CRD to `bootstrap.crds`, or turn the object off in the values.',
      certain: !forecast.mayHaveOtherCrds ? 'always' : undefined,
    },
  ];
}

function podFindings({ title, needsNoNetwork, item }: Recipe, objects: readonly Manifest[]): readonly Finding[] {
  const stuck = needsNoNetwork === true ? objects.find(needsPodNetwork) : undefined;
  if (stuck === undefined) return [];

  const message = `${title} comes before the CNI, but ${objectText(referenceOf(stuck))} needs the pod network`;
  const advice =
    item?.helmfile === undefined
      ? 'Move it after the CNI.'
      : `Ichor waits for each release, also with \`wait: false\`. Move it after the CNI in ${item.helmfile}, and out of the CNI's \`needs\`.`;

  return [
    {
      ...FAILS,
      certain: 'in-new-cluster',
      message,
      hint: `${advice} If the CNI needs its CRDs, also list it in \`bootstrap.crds\`.`,
    },
  ];
}

function needsPodNetwork(object: Manifest): boolean {
  const spec = map(object, 'spec');
  const hasPods = ['Deployment', 'StatefulSet', 'Job'].includes(object.kind) && spec['replicas'] !== 0;
  return hasPods && map(map(spec, 'template'), 'spec')['hostNetwork'] !== true;
}

function syncFindings(recipe: Recipe, toolNamespace: string | undefined, forecast: Forecast): readonly Finding[] {
  const { objects, source, product, onlySyncs } = recipe;
  const findings: Finding[] = [];

  // Argo CD reads Applications only in its own namespace.
  if (
    onlySyncs &&
    product === 'argocd' &&
    objects.length > 0 &&
    !forecast.hasSync &&
    toolNamespace !== source.namespace
  )
    findings.push({
      ...byRule('bootstrap-fails'),
      certain: 'always',
      message: `Git installs Argo CD in ${toolNamespace}, but its first Application would be in ${source.namespace}`,
      hint: `Give its item in \`bootstrap.releases\` the key \`namespace: ${toolNamespace}\`.`,
    });

  forecast.add(
    [...objects, ...(recipe.secrets ?? []).map((secret) => secretManifest(secret))].filter(
      (one) => !forecast.hasSync || one.kind === 'Secret',
    ),
  );
  findings.push(...syncStartFindings(recipe, forecast));

  return findings;
}

/** Helm's errors that neither the network nor the cluster's APIs can cause. */
const BROKEN_CHART =
  /don't meet the specifications|parse error|requires kubeVersion|path ".*" not found|missing in charts\/|not found in \S+ repository/;
const FAILED_TEMPLATE = /execution error at|nil pointer evaluating/;
/** A server's answer that it lacks the chart or manifest, or refuses the login. A bare 403 may come from a proxy or a rate limit. */
const NOT_SERVED =
  /not found in \S+ (?:repository|index)|no chart (?:version|name) found|\S+:\S+: not found|manifest unknown|404 Not Found|401:? Unauthorized|status code (?:401|404|403: denied)|answered (?:401|404|410)/i;

function renderFailure({ title, source, item, follows }: Recipe, reason: unknown, forecast: Forecast): Finding {
  const why = messageOf(reason);
  const { code, hint } = reason instanceof IchorError ? reason : { code: undefined, hint: undefined };
  const lacksHelm = source.kind === 'chart' && code === 'not-found';
  const isLocalFile = source.kind === 'files' && source.places.length > 0 && !source.places.join().includes('://');

  // Outside `bootstrap`, only a rebuild checks an add-on, and no consent guards one that is unchecked.
  const isPlain = follows === undefined;
  if (isPlain && NOT_SERVED.test(why))
    return {
      ...byRule('rebuild-source-fails'),
      certain: 'always',
      message: `${title} cannot be installed: ${why}`,
      hint: 'Correct its version or its source. Credentials for a chart go under `chartLogins`.',
    };

  const isCertain =
    isLocalFile ||
    code === 'invalid-input' ||
    (lacksHelm && isLocalChart(source)) ||
    BROKEN_CHART.test(why) ||
    (FAILED_TEMPLATE.test(why) && forecast.knowsAllApis());
  if (isCertain) {
    const ofChart = lacksHelm
      ? 'Install Helm 3.14 or later.'
      : 'Check the chart, its version and its values. CRDs that it needs go into `bootstrap.crds`.';
    const advice = source.kind === 'chart' ? ofChart : (hint ?? 'Correct the file.');
    const listed = item?.helmfile === undefined ? '' : `, which ${item.helmfile} lists,`;
    return { ...FAILS, message: `${title}${listed} cannot be installed: ${why}`, hint: advice };
  }

  return {
    ...byRule(isPlain ? 'rebuild-source-unchecked' : 'bootstrap-not-rendered'),
    message: `${isPlain ? `${title} could not be` : 'the bootstrap chain is not fully'} checked: ${lacksHelm ? 'there is no `helm` on the PATH' : why}`,
    hint: lacksHelm
      ? 'Install Helm 3.14 or later to have the charts checked first. Without it, a pod in the cluster installs them unchecked.'
      : 'The install tries again, and fails if the cause remains.',
  };
}
