/** Adds to the evidence where the cluster file sets what a found fault may come from. */
import { diagnose } from '../../health/diagnose.ts';
import type { Evidence } from '../../health/evidence.ts';
import { RULES } from '../../health/rules/all.ts';
import { settingName } from '../../health/setting-origin.ts';
import { renderInput } from '../../observe/machine-config/render-nodes.ts';
import { replay, settingsOfFile } from '../../render/provenance.ts';
import type { Cluster } from '../../spec/model.ts';
import { samplesFor } from '../../spec/node-features.ts';
import type { SecretsBundle } from '../../talos/secrets-bundle.ts';

/** Replaying a node's config takes time, so it is done only for the nodes that have such a fault. */
export function withFileSettings(evidence: Evidence, cluster: Cluster, bundle: SecretsBundle): Evidence {
  const faults = diagnose(evidence).flatMap((cause) => [cause, ...cause.consequences]);
  const nodes = evidence.nodes.map((node) => {
    const ids = faults.filter((one) => one.nodes.length === 0 || one.nodes.includes(node.name)).map(({ rule }) => rule);
    const patterns = RULES.flatMap(({ id, setting }) => (setting !== undefined && ids.includes(id) ? [setting] : []));
    const spec = cluster.nodes.find(({ name }) => name === node.name);
    if (spec === undefined || patterns.length === 0) return node;
    const settings = settingsOfFile(replay(renderInput(cluster, spec, { bundle, features: samplesFor(cluster) })))
      .map(({ document, path, where }) => ({
        name: settingName({ document, path }),
        where: `${where.file}:${where.line}`,
      }))
      .filter(({ name }) => patterns.some((pattern) => pattern.test(name)));
    return { ...node, wanted: { ...node.wanted, settings } };
  });
  return { ...evidence, nodes };
}
