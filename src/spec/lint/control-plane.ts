/** Detects settings that Talos accepts, but that prevent etcd or the API server from starting. */
import { etcdProblems, etcdValueProblem } from '../../catalog/etcd-arguments.ts';
import { compareVersions } from '../../catalog/version.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes, type NodeSpec } from '../model.ts';
import {
  documentPosition,
  findingAt,
  findingIn,
  type ConfigRule,
  type ConfiguredCluster,
  type Problem,
  fatalSettings,
} from './rule.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { matchSettings } from '../../talos/settings/setting.ts';

export const controlPlaneRules: readonly ConfigRule[] = [
  { name: 'etcd’s arguments are valid', check: onEachControlPlane(checkEtcd) },
  { name: 'the API server can authenticate and authorize', check: onEachControlPlane(checkAccess) },
  { name: 'merged lists have no entry that Kubernetes refuses as a duplicate', check: onEachControlPlane(checkLists) },
];

type Check = (cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig) => readonly Finding[];

function onEachControlPlane(check: Check): ConfigRule['check'] {
  return (cluster) =>
    controlPlanes(cluster).flatMap((node) => {
      const config = cluster.configOf(node);
      return config === undefined ? [] : check(cluster, node, config);
    });
}

function checkEtcd(
  cluster: ConfiguredCluster,
  node: NodeSpec,
  { etcd, etcdValues }: EffectiveConfig,
): readonly Finding[] {
  const ofNames = etcdProblems(etcd, node.talos);
  const ofValues = etcd.args
    .filter((name) => !ofNames.some(({ argument }) => argument === name))
    .flatMap((argument) => {
      const why = etcdValueProblem(argument, etcdValues);
      return why === undefined
        ? []
        : { argument, text: `the argument \`${argument}\`: ${why}`, hint: 'Correct its value.', isCertain: true };
    });

  return [...ofNames, ...ofValues].map(({ argument, text, hint, isCertain }) =>
    findingIn(
      cluster,
      {
        severity: isCertain ? 'error' : 'warning',
        rule: 'etcd-argument',
        message: `etcd of \`${node.name}\` ${isCertain ? 'does' : 'will most likely'} not start with ${text}`,
        hint,
        node: node.name,
      },
      {
        node,
        config: [['cluster', 'etcd', ...(argument === undefined ? ['image'] : ['extraArgs', argument])]],
        spec: [['nodes', node.name]],
      },
    ),
  );
}

/** If a `KubeAPIServerConfig` exists, Talos adds no default authentication or authorizers (`k8s/control_plane.go`). */
function checkAccess(cluster: ConfiguredCluster, node: NodeSpec, { kubernetes }: EffectiveConfig): readonly Finding[] {
  const { access } = kubernetes;
  if (access === undefined) return [];

  // This failure was observed on Talos 1.14.0. Later releases may add a default, so they get only a warning.
  const severity = compareVersions(node.talos, '1.14.0') <= 0 ? 'error' : 'warning';
  const missingDocumentFinding = (
    kind: string,
    problem: Pick<Problem, 'severity' | 'message' | 'certain' | 'causedBy'>,
  ): Finding => {
    const hint = `Do not delete ${kind}: a standard cluster needs its defaults.`;
    const finding = { ...problem, rule: 'api-server-access' as const, hint, node: node.name };
    const where = documentPosition(cluster, node, { kind }, [['kind']]);
    return where === undefined ? findingAt(cluster, finding, ['nodes', node.name]) : { ...finding, where };
  };
  const server = `the API server of \`${node.name}\``;
  const findings: Finding[] = [];

  if (!access.hasAuthentication) {
    const message = `${server} has no KubeAuthenticationConfig: Talos gives it an empty authentication file, with which it does not start`;
    findings.push(
      missingDocumentFinding('KubeAuthenticationConfig', {
        severity,
        message,
        ...fatalSettings(matchSettings('KubeAuthenticationConfig')),
      }),
    );
  }

  const lacking = ['Node', 'RBAC'].filter((type) => !access.authorizers.includes(type));
  if (access.authorizers.length === 0) {
    const message = `${server} has no KubeAuthorizerConfig, and does not start without an authorizer`;
    findings.push(
      missingDocumentFinding('KubeAuthorizerConfig', {
        severity,
        message,
        ...fatalSettings(matchSettings('KubeAuthorizerConfig')),
      }),
    );
  } else if (lacking.length > 0) {
    const message = `${server} has no ${lacking.join(' and no ')} authorizer: ${lacking.includes('Node') ? 'kubelets' : 'controllers and service accounts'} are refused, unless another authorizer allows them`;
    findings.push(missingDocumentFinding('KubeAuthorizerConfig', { severity: 'warning', message }));
  }

  return findings;
}

function checkLists(cluster: ConfiguredCluster, node: NodeSpec, config: EffectiveConfig): readonly Finding[] {
  return (config.uniqueLists?.() ?? []).flatMap(({ component, title, keys, paths }) => {
    const repeated = [...new Set(keys.filter((key, index) => keys.indexOf(key) < index))].join(', ');
    if (repeated === '') return [];

    const problem = {
      ...byRule('list-entry-twice'),
      message: `${title} lists ${repeated} twice after the patches are merged, so ${component} of \`${node.name}\` does not start`,
      hint: `Remove ${repeated} from the patch. The patch appends to the Talos defaults and to earlier patches.`,
      node: node.name,
    };

    return findingIn(cluster, problem, { node, config: paths, spec: [['nodes', node.name]] });
  });
}
