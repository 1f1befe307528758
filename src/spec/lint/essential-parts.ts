/** Warns of arguments that turn off a part of the control plane which workloads need. No component fails, and the pod test passes. */
import { ESSENTIAL_PLUGINS, isEssentialController } from '../../catalog/essential-parts.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveComponent } from '../../talos/effective/kubernetes.ts';
import type { Finding } from '../finding.ts';
import { controlPlanes } from '../model.ts';
import { findingIn, type ConfigRule, type ConfiguredCluster } from './rule.ts';

export const essentialPartRules: readonly ConfigRule[] = [
  { name: 'the control plane keeps what workloads need', check: checkEssentialParts },
];

interface Switch {
  readonly component: 'apiServer' | 'controllerManager';
  readonly argument: string;
  /** Returns what one entry of the argument's list does, if that harms workloads. */
  readonly harmOf: (entry: string) => string | undefined;
}

const WORKLOAD_API = /^\/?(api\/(all|ga|v1)|v1|(apps|batch|policy|[a-z.]+\.k8s\.io)\/v1)(\/\w+)?=(false|f|0)$/i;

const SWITCHES: readonly Switch[] = [
  {
    component: 'controllerManager',
    argument: 'controllers',
    harmOf: (entry) =>
      entry.startsWith('-') && isEssentialController(entry)
        ? 'nothing acts on the objects that this controller manages'
        : undefined,
  },
  { component: 'apiServer', argument: 'disable-admission-plugins', harmOf: (entry) => ESSENTIAL_PLUGINS.get(entry) },
  {
    component: 'apiServer',
    argument: 'runtime-config',
    harmOf: (entry) =>
      WORKLOAD_API.test(entry) ? 'the API server does not serve objects that workloads need' : undefined,
  },
];

function checkEssentialParts(cluster: ConfiguredCluster): readonly Finding[] {
  return controlPlanes(cluster).flatMap((node) =>
    SWITCHES.flatMap(({ component, argument, harmOf }) =>
      entriesOf(cluster.configOf(node)?.kubernetes.parts[component], argument).flatMap((entry) => {
        const harm = harmOf(entry);
        if (harm === undefined) return [];

        const finding = {
          ...byRule('essential-part-disabled'),
          message: `with \`${entry}\` in \`${argument}\` of \`${node.name}\`, ${harm}`,
          hint: 'Remove the entry. If something else does that work, accept this warning.',
          node: node.name,
        };
        const config = [
          ['cluster', component, 'extraArgs', argument],
          ['extraArgs', argument],
        ];

        return findingIn(cluster, finding, { node, config, spec: [['nodes', node.name]] });
      }),
    ),
  );
}

function entriesOf(component: EffectiveComponent | undefined, argument: string): readonly string[] {
  return (component?.args[argument] ?? []).flatMap((list) => list.split(',')).map((entry) => entry.trim());
}
