/** Validates rendered configs against Talos' rules. Used by `check`, and by other commands before they send or write configs. */
import { IchorError } from '../../base/errors.ts';
import type { RenderInput } from '../../render/layers.ts';
import { unknownPatchKeys } from '../../render/patch-problems.ts';
import { createRenderer, type RenderedNode } from '../../render/renderer.ts';
import { representatives } from '../../render/representatives.ts';
import { unfilledValues, verifyNode } from '../../render/verify.ts';
import { sampleBundle } from '../../secrets/sample-bundle.ts';
import { isAccepted, markAccepted } from '../../spec/accept.ts';
import type { Finding } from '../../spec/finding.ts';
import { lintConfigs } from '../../spec/lint/registry.ts';
import type { Cluster } from '../../spec/model.ts';
import type { ResolvedFeature } from '../../spec/node-features.ts';
import { featuresToExamine } from '../../spec/patch-texts.ts';
import { mayBeUnfilled } from '../../spec/unfilled.ts';
import { withoutSampleFindings } from '../../spec/variable-samples.ts';
import type { EffectiveConfig } from '../../talos/effective/effective-config.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';

import { createInputs } from '../../observe/machine-config/render-nodes.ts';
import type { Host } from '../environment/host.ts';
import { manifestFindings } from './own-manifests.ts';

interface Secrets {
  readonly bundle: SecretsBundle;
  readonly features: readonly ResolvedFeature[];
}

/** Verifies all configs with sample secrets, so no real secret is needed. */
export async function verifyCluster(host: Host, cluster: Cluster): Promise<readonly Finding[]> {
  const configs = new Map<string, EffectiveConfig>();
  const secrets = {
    bundle: await sampleBundle(cluster.talos, host.random),
    features: featuresToExamine(cluster),
  };
  const renderer = createRenderer({ cluster, ...secrets });
  const inputOf = createInputs(cluster, secrets);
  const found = groupAcrossNodes(
    cluster,
    cluster.nodes.flatMap((node) => {
      const input = inputOf(node);
      try {
        const rendered = renderer.render(node, input.image);
        configs.set(node.name, rendered.effective);
        return verifyNode(input, rendered);
      } catch (reason) {
        // Rendering stops at the first unknown key, so list all of them here.
        const unknown = node.patches.flatMap((patch) => unknownPatchKeys(patch, node));
        return unknown.length > 0 ? unknown : [refusal(reason, node.name)];
      }
    }),
  );

  return [
    ...mergeFindings(withoutSampleFindings(cluster, found), lintConfigs(cluster, configs)),
    ...manifestFindings(host, cluster),
  ];
}

/** Merges findings. If Talos' validation and a lint rule flag the same value, keeps the rule's finding, which has better advice. */
function mergeFindings(verified: readonly Finding[], linted: readonly Finding[]): readonly Finding[] {
  const keyOf = ({ severity, where }: Finding): string => `${severity} ${where?.file}:${where?.line}:${where?.column}`;
  const reportedKeys = new Set(linted.map(keyOf));
  const fields = [...new Set(linted.flatMap(({ rule }) => FIELDS_OF_RULES.get(rule) ?? []))];
  const isRepeated = (finding: Finding): boolean =>
    (finding.where !== undefined && reportedKeys.has(keyOf(finding))) ||
    (finding.rule.startsWith('talos-') && fields.some((field) => field.test(finding.message)));

  return [...verified.filter((finding) => !isRepeated(finding)), ...linted];
}

/** The fields that a rule checks as Talos does. The rule knows their lines better, so the two positions may differ. */
const FIELDS_OF_RULES: ReadonlyMap<string, RegExp> = new Map([
  ['kubespan-without-discovery', /KubeSpan.*discovery/i],
  ['bond-unmonitored', /: BondConfig \S+ (miimon|updelay|downdelay):/],
  ['label-form', /: (machine\.node(Labels|Taints)|KubeNodeConfig (labels|taints))\b/],
  ['vip-on-worker', /: machine\.network\.interfaces\S*\.vip\b/],
  ['volume-without-disk', /: \w+VolumeConfig \S+ provisioning(\.diskSelector\S*)?:/],
]);

function lintRendered(cluster: Cluster, rendered: ReadonlyMap<string, RenderedNode>): readonly Finding[] {
  return lintConfigs(cluster, new Map([...rendered].map(([name, { effective }]) => [name, effective])));
}

/** Checks configs that were rendered with the real secrets. */
export function verifyRendered(
  cluster: Cluster,
  rendered: ReadonlyMap<string, RenderedNode>,
  secrets: Secrets,
): readonly Finding[] {
  return mergeFindings(
    groupAcrossNodes(cluster, eachRendered(cluster, rendered, secrets, verifyNode)),
    lintRendered(cluster, rendered),
  );
}

/** A faster check: fully validates one node of each kind, and checks the others only for unfilled placeholders. */
export function verifySome(
  cluster: Cluster,
  rendered: ReadonlyMap<string, RenderedNode>,
  secrets: Secrets,
): readonly Finding[] {
  const chosen = new Set(
    representatives(cluster.nodes.filter(({ name }) => rendered.has(name))).map(({ name }) => name),
  );
  const toCheck = new Map([...rendered].filter(([name, { config }]) => chosen.has(name) || mayBeUnfilled(config)));
  const found = eachRendered(cluster, toCheck, secrets, (input, one) =>
    chosen.has(one.node) ? verifyNode(input, one) : unfilledValues(input, one),
  );

  // An error that named only the sample would seem to spare the other nodes.
  if (found.some(({ severity }) => severity === 'error')) return verifyRendered(cluster, rendered, secrets);

  return mergeFindings(groupAcrossNodes(cluster, found), lintRendered(cluster, rendered));
}

function eachRendered(
  cluster: Cluster,
  rendered: ReadonlyMap<string, RenderedNode>,
  secrets: Secrets,
  check: (input: RenderInput, rendered: RenderedNode) => readonly Finding[],
): readonly Finding[] {
  const inputOf = createInputs(cluster, secrets);
  return cluster.nodes.flatMap((node) => {
    const one = rendered.get(node.name);
    return one === undefined ? [] : check(inputOf(node), one);
  });
}

function refusal(reason: unknown, node: string): Finding {
  if (!(reason instanceof IchorError) || reason.code === 'internal') throw reason;

  const { message, hint, where } = reason;
  return {
    severity: 'error',
    rule: 'patch-refused',
    message,
    node,
    hint,
    where,
  };
}

/** Groups findings, so that one faulty line is reported once even if it affects many nodes. */
function groupAcrossNodes(cluster: Cluster, found: readonly Finding[]): readonly Finding[] {
  const findings = markAccepted(cluster, found);
  const groups = new Map<string, Finding[]>();

  for (const finding of findings) {
    const { rule, where, message, node = '' } = finding;
    const key = JSON.stringify([
      rule,
      isAccepted(finding) ? [where, node] : (where ?? node),
      message.replaceAll(`\`${node}\``, '').replaceAll(` ${node} `, ' '),
    ]);
    groups.set(key, [...(groups.get(key) ?? []), finding]);
  }

  return [...groups.values()].flatMap(([first, ...others]) => {
    if (first === undefined) return [];
    if (others.length === 0) return [first];
    return [{ ...first, message: `${first.message} (also on ${others.length} more: ${namesOf(others)})` }];
  });
}

function namesOf(findings: readonly Finding[]): string {
  const names = findings.map(({ node }) => node ?? '');
  return names.length > 5 ? `${names.slice(0, 5).join(', ')}, …` : names.join(', ');
}
