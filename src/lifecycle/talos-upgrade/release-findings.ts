/** Says what Ichor knows against a release that a plan brings to the cluster: a defect, a later patch release, or the end of its support. */
import { compareVersions, minorOf } from '../../catalog/version.ts';
import {
  isKubernetesSupported,
  isTalosSupported,
  recommendedKubernetes,
  recommendedRelease,
  versionAdvice,
} from '../../catalog/versions.ts';
import { valueOf, type NodeObservation } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { untestedTalosFindings } from '../core/consent/untested-talos.ts';

interface Product {
  readonly name: string;
  readonly key: 'talos' | 'kubernetes';
  runningOn(node: NodeObservation): string | undefined;
  newestPatch(version: string): string;
  isSupported(version: string): boolean;
}

const PRODUCTS: readonly Product[] = [
  {
    name: 'Talos',
    key: 'talos',
    runningOn: ({ facts }) => valueOf(facts.talos),
    newestPatch: recommendedRelease,
    isSupported: isTalosSupported,
  },
  {
    name: 'Kubernetes',
    key: 'kubernetes',
    runningOn: ({ facts }) => valueOf(facts.kubernetesNode)?.kubelet,
    newestPatch: recommendedKubernetes,
    isSupported: isKubernetesSupported,
  },
];

/** A version that a node runs already gets no finding, so a plan for an unchanged file has none. */
export function releaseFindings({ cluster, observation }: PlanInput): readonly Finding[] {
  const configured = observation.nodes.filter(({ reached }) => reached.kind === 'secure');

  return PRODUCTS.flatMap((product) => {
    const running = configured.flatMap((node) => product.runningOn(node) ?? []);
    const wanted = new Set(cluster.nodes.map((node) => node[product.key]));
    const arriving = [...wanted].filter((version) => !running.includes(version));

    return arriving.flatMap((version) => [
      ...(product.key === 'talos' ? [...defectFindings(version), ...untestedTalosFindings(version)] : []),
      // `init` writes the newest releases, so only an upgrade gets this advice.
      ...(running.length > 0 ? ageFindings(product, version) : []),
    ]);
  });
}

/** A defect that refuses the upgrade is reported by that refusal, and one that needs a certain setting by `check`. */
function defectFindings(talos: string): readonly Finding[] {
  return versionAdvice(talos, () => false)
    .filter(({ rule, severity }) => rule === 'talos-known-bad' && severity !== 'error')
    .map(({ severity, rule, message, hint = '' }) => ({ severity, rule, message, hint }));
}

function ageFindings({ name, key, newestPatch, isSupported }: Product, version: string): readonly Finding[] {
  const findings: Finding[] = [];
  const newest = newestPatch(version);

  if (compareVersions(newest, version) > 0)
    findings.push({
      ...byRule('later-patch-release'),
      message: `${name} ${version} has a later patch release`,
      hint: `Write \`${key}: ${newest}\`.`,
    });

  if (!isSupported(version))
    findings.push({
      ...byRule('minor-without-support'),
      message: `${name} ${minorOf(version)} no longer receives patch releases`,
      hint: '`ichor outdated` shows the next versions.',
    });

  return findings;
}
