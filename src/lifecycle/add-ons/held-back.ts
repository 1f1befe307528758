/** Warns of an upgrade to a Kubernetes that `ichor outdated` holds back for an add-on, and gives the order that works. */
import { rangeObstacle } from '../../addons/upgrade-path.ts';
import { CALICO_RELEASE, addonReleases, ciliumNeededFor, newestKubernetesOf } from '../../catalog/addon-releases.ts';
import { isAtLeastMinor, minorOf, parseVersion, tryParseVersion } from '../../catalog/version.ts';
import { valueOf } from '../../observe/facts/observation.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { Finding } from '../../spec/finding.ts';
import type { Plan } from '../core/plan/plan.ts';
import type { PlanInput } from '../core/step/draft.ts';
import { runningCilium } from './cilium-kernel.ts';
import { capitalised } from '../../base/capitalised.ts';

type Stage = NonNullable<Plan['path']>[number];

/** `runs` is the cluster's Kubernetes. A patch release is never held back. */
export function heldBackFindings(input: PlanInput, stages: readonly Stage[], runs: string): readonly Finding[] {
  const moves = stages.filter(({ part, version }) => part === 'talos' || minorOf(version) !== minorOf(runs));
  return [...ciliumFindings(input, moves), ...untestedCniFindings(input, moves), ...chartFindings(input, moves)];
}

/** A release that is newer than Ichor's table may well be tested with more, so it gets no warning. */
function untestedCniFindings({ observation: { platform } }: PlanInput, stages: readonly Stage[]): readonly Finding[] {
  const last = stages.findLast(({ part }) => part === 'kubernetes')?.version;

  return ((platform && valueOf(platform))?.networkAgents ?? []).flatMap(({ product, version = '' }) => {
    const limit = newestKubernetesOf(product);
    const newest = addonReleases(product)[0]?.version ?? CALICO_RELEASE;
    const isNewer = tryParseVersion(version) !== undefined && !isAtLeastMinor(newest, minorOf(version));
    if (last === undefined || limit === undefined || isNewer || isAtLeastMinor(limit, minorOf(last))) return [];

    return {
      ...byRule('cni-untested'),
      message: `${capitalised(product)} is not tested with Kubernetes ${minorOf(last)}: its release ${minorOf(newest)} is tested up to ${limit}`,
      hint: `A Kubernetes upgrade cannot be reverted. Stay on ${limit} until a release of ${capitalised(product)} supports ${minorOf(last)}.`,
    };
  });
}

function ciliumFindings(input: PlanInput, stages: readonly Stage[]): readonly Finding[] {
  const { version, owner } = runningCilium(input) ?? {};
  if (version === undefined) return [];

  const first = stages.find((one) => one.part === 'kubernetes' && ciliumNeededFor(one.version, version) !== undefined);
  if (first === undefined) return [];

  const place = owner === undefined ? '' : ` Cilium’s version is set by ${owner}.`;
  return [
    {
      ...byRule('kubernetes-held-back'),
      message: `Cilium ${version} is not tested with Kubernetes ${minorOf(first.version)} or later`,
      hint: `Restore the previous versions in the file, then apply these edits one at a time: ${editsInOrder(stages, version).join('; ')}.${place}`,
    },
  ];
}

/** One entry for each `apply`. Cilium goes one minor at a time, as late as it can, since a new one needs a recent Kubernetes too. */
function editsInOrder(stages: readonly Stage[], cilium: string): readonly string[] {
  const edits: string[] = [];
  const open = new Map<Stage['part'], string>();
  const close = (): void => {
    if (open.size > 0) edits.push([...open].map(([part, version]) => `\`${part}: ${version}\``).join(' with '));
    open.clear();
  };
  let { minor } = parseVersion(cilium);

  for (const { part, version } of stages) {
    while (part === 'kubernetes' && ciliumNeededFor(version, `1.${minor}.0`) !== undefined) {
      close();
      minor += 1;
      edits.push(`Cilium 1.${minor}`);
    }
    open.set(part, version);
  }

  close();
  return edits;
}

function chartFindings({ observation: { platform } }: PlanInput, stages: readonly Stage[]): readonly Finding[] {
  const { addons = [], foreignAddons = [] } = (platform && valueOf(platform)) ?? {};
  const versions = stages.flatMap(({ part, version }) => (part === 'kubernetes' ? version : []));

  return [...addons, ...foreignAddons].flatMap(({ name, version = '', kubeVersion, release }) => {
    const chart = release?.chart ?? name;
    const obstacle = (kubernetes: string): string | undefined =>
      rangeObstacle(chart, { version, kubeVersion }, kubernetes);
    const first = versions.find((one) => obstacle(one) !== undefined);
    if (first === undefined) return [];

    return {
      ...byRule('kubernetes-held-back'),
      message: `${obstacle(first)}, and the upgrade goes to ${first}`,
      hint: `Keep \`kubernetes\` below ${minorOf(first)}, and update ${chart} first: \`ichor outdated\` lists its versions. Then raise \`kubernetes\`.`,
    };
  });
}
