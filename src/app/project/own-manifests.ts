/** Reads local manifests the same way as `ichor apply`, so that errors are found before any node is changed. */
import { createHash } from 'node:crypto';
import { resolve } from 'node:path';
import { messageOf } from '../../base/errors.ts';
import { readTextFileIfThere } from '../../base/text-file.ts';
import { readManifests } from '../../kubernetes/addons/manifests.ts';
import { byRule } from '../../reference/rules/rules.ts';
import { isSopsText } from '../../secrets/sops/file.ts';
import { markAccepted } from '../../spec/accept.ts';
import { localManifests } from '../../spec/addon-files.ts';
import type { Finding } from '../../spec/finding.ts';
import { findingAt, type Problem } from '../../spec/lint/rule.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';

/** Checks the cluster's local manifest files for errors. Skips SOPS-encrypted manifests. */
export function manifestFindings({ cwd }: Pick<Host, 'cwd'>, cluster: Cluster): readonly Finding[] {
  return localManifests(cluster).flatMap(({ place, path }) => {
    const text = readTextFileIfThere(resolve(cwd, place), place);
    if (text === undefined || isSopsText(text)) return [];
    // Skip a manifest that differs from the loaded one, as when the cluster file comes from another Git revision.
    if (createHash('sha256').update(text).digest('hex') !== cluster.addonFiles?.[place]) return [];
    const problem = findManifestProblem(text, place);
    return problem === undefined ? [] : markAccepted(cluster, [findingAt(cluster, problem, path)]);
  });
}

function findManifestProblem(text: string, place: string): Problem | undefined {
  try {
    if (readManifests(text, place).length > 0) return undefined;
    const hint = 'Render or download the manifest again, or remove it from the list.';
    return { ...byRule('manifest-empty'), message: `the manifest ${place} has no objects`, hint };
  } catch (reason) {
    const hint = 'A manifest is plain Kubernetes YAML. Render a template or a kustomization first.';
    const message = messageOf(reason);

    return {
      ...byRule('manifest-invalid'),
      message: `the manifest ${message.startsWith(place) ? message : `${place}: ${message}`}`,
      hint,
    };
  }
}
