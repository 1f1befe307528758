/** The input and result types of the checks on add-on values. */
import { isRecord, type Fields } from '../../base/record.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { EffectiveKubernetes } from '../../talos/effective/kubernetes.ts';
import { isInside, overlaps, parseCidr } from '../ip.ts';
import { wantedIp } from '../model.ts';
import type { ConfiguredCluster, Problem } from './rule.ts';

export interface ValuesContext {
  readonly cluster: ConfiguredCluster;
  /** The settings of the first control plane, with its patches. */
  readonly kubernetes: EffectiveKubernetes;
  /** The add-on values from the cluster file, without Ichor's defaults. */
  readonly values: Fields;
}

export interface ValuesProblem extends Problem {
  /** The dotted name of the value: `ipam.mode`. */
  readonly value: string;
}

/** Creates a problem about an add-on value. The message is the value's name followed by `predicate`, such as "is required". */
export function badValueProblem(value: string, predicate: string, hint = 'Remove the value.'): ValuesProblem {
  return { ...byRule('addon-values'), value, message: `\`${value}\` ${predicate}`, hint };
}

/** Lists every non-map value with its dotted name. */
export function leavesOf(values: Fields, prefix = ''): readonly (readonly [string, unknown])[] {
  return Object.entries(values).flatMap(([key, value]) =>
    isRecord(value) ? leavesOf(value, `${prefix}${key}.`) : [[`${prefix}${key}`, value] as const],
  );
}

/** Reports a pool of pod addresses that contains a node or overlaps the service range. */
export function poolProblems(
  { cluster, kubernetes }: ValuesContext,
  value: string,
  pools: readonly string[],
): readonly ValuesProblem[] {
  return pools.flatMap((pool) => {
    const node = cluster.nodes.find((one) => isInside(wantedIp(one) ?? '', pool));
    const services = kubernetes.services.find((range) => rangesOverlap(pool, range));
    if (node === undefined && services === undefined) return [];

    const clash =
      node === undefined ? `overlaps the service range ${services}` : `contains the address of ${node.name}`;

    return badValueProblem(
      value,
      `gives pods the range ${pool}, which ${clash}`,
      `Use ${kubernetes.pods.join(' and ')} in a new cluster. Do not change a pool that is in use.`,
    );
  });
}

export function rangesOverlap(one: string, other: string): boolean {
  const left = parseCidr(one);
  const right = parseCidr(other);
  return left !== undefined && right !== undefined && overlaps(left, right);
}
