/** What a cluster will have at one point of the bootstrap chain, as far as the manifests up to there show it. */
import { listField } from '../../base/record.ts';
import { hasUnknownContent, mayHaveUnknownWorkloads } from '../../catalog/manifest-urls.ts';
import { startsSync, dependsOnRepository } from '../../kubernetes/addons/first-sync.ts';
import { definedApis, readManifests, WORKLOADS } from '../../kubernetes/addons/manifests.ts';
import { isBuiltIn } from '../../kubernetes/built-in.ts';
import { map, objects as objectsIn, text } from '../../kubernetes/objects.ts';
import type { Manifest } from '../../kubernetes/port.ts';
import type { ClusterDns } from '../../spec/cluster-dns.ts';
import { isDnsService, servesClusterDns } from '../dns-service.ts';
import { ENFORCE_LABEL } from '../pod-security.ts';

/** The API groups whose CRDs a well-known operator creates when it runs. */
const OPERATOR_GROUPS: readonly (readonly [workload: RegExp, group: RegExp])[] = [
  [/^cilium/, /^cilium\.io\//],
  [/^(tigera-operator|calico)/, /(projectcalico\.org|tigera\.io|policy\.networking\.k8s\.io)\//],
  [/flux-operator/, /\.fluxcd\.io\//],
];

export class Forecast {
  /** Each `group/version` and `group/version/Kind` that is certain to be served. */
  readonly apis: Set<string>;
  readonly dns: ClusterDns;
  /** Something answers at an address that pods ask. */
  hasDns: boolean;
  /** The first Service with port 53, wherever it is. */
  dnsService: Manifest | undefined;
  /** A ServiceCIDR adds to the Service range. */
  hasOtherRanges = false;
  hasSync = false;
  /** The number of repositories that Flux is to fetch. */
  sourceCount = 0;
  /** Something so far may create CRDs that no manifest shows. */
  mayHaveOtherCrds = false;
  mayHaveOtherWorkloads = false;
  /** The namespaces that admit privileged pods. Undefined if all do, or if that is unknown. */
  privilegedNamespaces: Set<string> | undefined;
  hasTalosDns = false;
  /** Talos or a manifest runs kube-proxy, or the cluster runs already and is not judged. */
  mayHaveKubeProxy = true;
  /** Each Secret as `namespace/name`. Undefined if there may be others. */
  secrets: Set<string> | undefined;
  /** The Secrets with which Flux is to fetch a repository. */
  readonly logins: Set<string> = new Set();
  readonly #expectedGroups: RegExp[] = [];

  constructor(apis: readonly string[], dns: ClusterDns) {
    this.apis = new Set(apis);
    this.dns = dns;
    this.hasDns = dns.isOfTalos;
  }

  add(objects: readonly Manifest[], namespace = 'default'): void {
    for (const object of objects) this.#noteSecrets(object, object.metadata.namespace ?? namespace);
    for (const api of objects.flatMap(definedApis)) this.apis.add(api);

    for (const { kind, metadata } of objects)
      if (kind === 'Namespace' && metadata.labels?.[ENFORCE_LABEL] === 'privileged')
        this.privilegedNamespaces?.add(metadata.name);

    const workloads = objects.filter(({ kind }) => WORKLOADS.has(kind));
    const known = OPERATOR_GROUPS.filter(([name]) => workloads.some(({ metadata }) => name.test(metadata.name)));
    this.#expectedGroups.push(...known.map(([, group]) => group));
    this.mayHaveKubeProxy ||= workloads.some(({ metadata }) => metadata.name.includes('kube-proxy'));
    this.hasDns ||= servesClusterDns(objects, this.dns);
    this.dnsService ??= objects.find(isDnsService);
    this.hasOtherRanges ||= objects.some(({ kind }) => kind === 'ServiceCIDR');
    this.sourceCount += objects.filter(({ kind }) => /^((Git|OCI)Repository|FluxInstance)$/.test(kind)).length;
    this.hasSync ||= objects.some(startsSync);
    this.mayHaveOtherCrds ||= this.hasSync || (known.length === 0 && objects.some(allowsCreatingCrds));
  }

  #noteSecrets(object: Manifest, namespace: string): void {
    const spec = map(object, 'spec');
    const login = text(map(spec, 'secretRef'), 'name') ?? text(map(spec, 'sync'), 'pullSecret');
    if (login && dependsOnRepository(object)) this.logins.add(`${namespace}/${login}`);
    if (object.kind === 'Secret') this.secrets?.add(`${namespace}/${object.metadata.name}`);
    // An operator makes a Secret of an ExternalSecret or its like.
    else if (/Secret|Password/.test(object.kind)) this.secrets = undefined;
  }

  /** Adds the text or the URL of one of Talos' manifests. */
  addTalosManifest(manifest: string): void {
    if (/^https?:\/\//.test(manifest)) {
      if (manifest.includes('/gateway-api/')) this.#expectedGroups.push(/^gateway\.networking\./);
      this.mayHaveOtherCrds ||= hasUnknownContent(manifest);
      this.mayHaveOtherWorkloads ||= mayHaveUnknownWorkloads(manifest);
      return;
    }
    try {
      this.add(readManifests(manifest, 'an inline manifest'));
    } catch {
      this.mayHaveOtherCrds = this.mayHaveOtherWorkloads = true;
    }
  }

  /** The kinds of these objects that nothing so far is known to define, such as `ServiceMonitor (monitoring.coreos.com/v1)`. */
  missingKinds(objects: readonly Manifest[]): readonly string[] {
    const missing = objects
      .filter(({ apiVersion, kind }) => !isBuiltIn(apiVersion) && !this.apis.has(`${apiVersion}/${kind}`))
      .filter(({ apiVersion }) => !this.#expectedGroups.some((group) => group.test(apiVersion)));
    return [...new Set(missing.map(({ kind, apiVersion }) => `${kind} (${apiVersion})`))];
  }

  /** False if the cluster may serve custom APIs that are not in `apis`. */
  knowsAllApis(): boolean {
    return !this.mayHaveOtherCrds && this.#expectedGroups.length === 0;
  }
}

function allowsCreatingCrds(object: Manifest): boolean {
  if (object.kind === 'ClusterRoleBinding') return text(map(object, 'roleRef'), 'name') === 'cluster-admin';

  const needed = { apiGroups: 'apiextensions.k8s.io', resources: 'customresourcedefinitions', verbs: 'create' };
  return (
    object.kind === 'ClusterRole' &&
    objectsIn(object['rules']).some((rule) =>
      Object.entries(needed).every(([key, word]) => listField(rule, key).some((one) => one === word || one === '*')),
    )
  );
}
