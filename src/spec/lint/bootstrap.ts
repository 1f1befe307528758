/** Checks the bootstrap chain as far as that needs neither Git nor Helm. A plan renders it. */
import { byRule } from '../../reference/rules/rules.ts';
import type { BootstrapChart } from '../bootstrap/model.ts';
import { cniProductOf, cniRelease, cniWants, gitOpsRelease, isInGit } from '../bootstrap/roles.ts';
import type { Finding } from '../finding.ts';
import { gitOpsOf } from '../gitops.ts';
import { controlPlanes, type Cluster } from '../model.ts';
import { valueAt } from '../patch-facts.ts';
import { findingAt, type ConfigRule, type ConfiguredCluster } from './rule.ts';
import { itemNameOf } from '../bootstrap/referenced-secret.ts';

export const bootstrapRule: ConfigRule = { name: 'each item of the bootstrap chain is defined once', check };

type Mistake = readonly [message: string, hint: string];

function check(cluster: ConfiguredCluster): readonly Finding[] {
  const { secrets = [], referencedSecrets = [], crds = [], releases = [] } = cluster.bootstrap ?? {};
  const findings = [...unreadableChainFindings(cluster)];
  const report = (path: BootstrapChart['path'], mistake: Mistake | undefined): void => {
    if (mistake === undefined) return;
    const [message, hint] = mistake;
    findings.push(findingAt(cluster, { ...byRule('bootstrap-item'), message, hint }, path));
  };
  const allSecrets = [...secrets, ...referencedSecrets.map((one) => ({ ...one, name: itemNameOf(one) }))];
  for (const one of allSecrets) report(one.path, repetition(one, allSecrets));
  for (const item of crds) report(item.path, repetition(item, crds) ?? sourceMistake(item, cluster));
  for (const item of releases) report(item.path, repetition(item, releases) ?? releaseMistake(item, cluster));

  return findings;
}

export function unreadableChainFindings(cluster: Cluster): readonly Finding[] {
  return (cluster.bootstrap?.unreadable ?? []).map(({ why, path }) =>
    findingAt(
      cluster,
      {
        ...byRule('bootstrap-unreadable'),
        certain: 'always',
        message: `the bootstrap chain is neither installed nor changed, because it cannot be read: ${why}`,
        hint: 'Correct the path or the file. Ichor reads only the literal `releases` of a helmfile, so list other releases in `bootstrap` itself.',
      },
      path,
    ),
  );
}

function repetition<T extends { readonly name: string }>(item: T, list: readonly T[]): Mistake | undefined {
  if (list.find(({ name }) => name === item.name) === item) return undefined;
  return [`\`bootstrap\` lists ${item.name} twice`, 'Remove or rename one of the two.'];
}

function releaseMistake(item: BootstrapChart, cluster: ConfiguredCluster): Mistake | undefined {
  if (item.provides === undefined) return sourceMistake(item, cluster);

  const isCni = item.provides === 'cni';
  const first = isCni ? cniRelease(cluster) : gitOpsRelease(cluster);
  if (first !== item)
    return [
      `both ${first?.name} and ${item.name} provide the ${isCni ? 'CNI' : 'GitOps tool'}`,
      'Remove one of the two, or give it `provides: nothing`.',
    ];

  return isCni ? cniMistake(item, cluster) : (toolMistake(item, cluster) ?? sourceMistake(item, cluster));
}

function sourceMistake(item: BootstrapChart, cluster: Cluster): Mistake | undefined {
  const { name, chart, repository, manifests, values, version } = item;
  if (manifests !== undefined && (chart ?? values) !== undefined)
    return [`${name} has \`manifests\`, and also the settings of a chart`, 'Keep one of the two.'];
  if (chart !== undefined && !chart.includes('/') && repository === undefined)
    return [`the chart ${chart} has no \`repository\``, `Add it, or write \`./${chart}\` for a directory.`];
  if (!isInGit(item)) return undefined;
  if (version !== undefined)
    return [`${name} has a \`version\` but no \`chart\``, 'Add the chart, or remove the version to use that in Git.'];

  const { flux, argocd } = gitOpsOf(cluster);
  const { repo, checkout } = flux ?? argocd ?? {};
  if ((repo ?? checkout) !== undefined) return undefined;

  return [
    `${name} has no \`chart\`, and \`gitops\` specifies no repository to look it up in`,
    'Set `repo` or `checkout` under `gitops`, or write the item as `{name: …, chart: …, version: …, values: …}`.',
  ];
}

function cniMistake(item: BootstrapChart, cluster: ConfiguredCluster): Mistake | undefined {
  const [plane] = controlPlanes(cluster);
  const ofTalos = (plane && cluster.configOf(plane)?.kubernetes.cni.kind) ?? 'none';
  if (ofTalos !== 'none')
    return [`the release ${item.name} is a CNI, but Talos installs one too`, 'Write `network: {cni: none}`.'];

  const wants = cniWants(cluster.network.cni);
  if (wants === undefined) return sourceMistake(item, cluster);

  const isSame = [cniProductOf(item), 'chart', 'manifests'].includes(wants.product);
  if (isSame && (item.chart ?? item.version ?? item.values) === undefined) return undefined;

  return [
    `both \`network.cni\` and the release ${item.name} define the CNI`,
    'Write `network: {cni: none}`, or list only the name of the CNI here, which sets its place in the order.',
  ];
}

/** The keys of `gitops` that describe how Ichor installs the tool by itself. */
export const INSTALL_KEYS: readonly string[] = [
  'version',
  'manifests',
  'chart',
  'repository',
  'release',
  'values',
  'pullSecrets',
];

function toolMistake({ name, provides = 'flux' }: BootstrapChart, { gitops = {} }: Cluster): Mistake | undefined {
  const other = Object.keys(gitops).find((tool) => tool !== provides);
  if (other !== undefined)
    return [
      `the release ${name} provides ${provides}, but \`gitops\` specifies ${other}`,
      'Specify the same tool in both, or give the release `provides: nothing`.',
    ];

  const key = INSTALL_KEYS.find((one) => valueAt(gitops, provides, one) !== undefined);
  if (key === undefined) return undefined;

  return [
    `the release ${name} installs the GitOps tool, so \`gitops.${provides}.${key}\` cannot take effect`,
    'Remove that key, and configure the release instead.',
  ];
}
