/** Says from the settings that a plan sends what its probes must test, and what they must not expect back. */
import { groupBy } from '../../../base/node-names.ts';
import { nodeIn, valueOf } from '../../../observe/facts/observation.ts';
import type { ConfigDifference } from '../../../observe/machine-config/diff.ts';
import { configOf } from '../../../render/configured.ts';
import { controlPlanes } from '../../../spec/model.ts';
import { CORE_DNS, KUBE_PROXY } from '../../../talos/settings/rows/manifests.ts';
import { REGISTRY_CREDENTIALS } from '../../../talos/settings/rows/registries.ts';
import { nameOfDocument, parseSetting } from '../../../talos/settings/setting.ts';
import { testOf } from '../../../talos/settings/table.ts';
import type { PlanInput } from '../step/draft.ts';
import { sends } from '../step/step-kind.ts';
import type { Step, Texts } from '../step/step.ts';

/** Returns, for each role, the node of the first of these steps. */
export function firstNodesOf(steps: readonly Step[], { cluster }: PlanInput): Texts {
  const roles = new Map(cluster.nodes.map(({ name, role }) => [name, role]));
  return [...groupBy(steps, ({ node = '' }) => roles.get(node) ?? '').values()].flatMap(([{ node }]) => node ?? []);
}

/** Only one node of each role asks the registries, since they limit the rate of a whole network. */
export function pullingNodes(steps: readonly Step[], input: PlanInput): Texts {
  return firstNodesOf(
    steps.filter((step) => sentBy(step, input).some((sent) => testOf(sent) === 'registries')),
    input,
  );
}

export function sparedTests(steps: readonly Step[], input: PlanInput): Texts {
  const sent = steps.flatMap((step) => sentBy(step, input));
  const [plane] = controlPlanes(input.cluster);
  const wanted =
    plane && sent.some((one) => CORE_DNS.has(one) || KUBE_PROXY.has(one))
      ? configOf(input.cluster, plane)?.kubernetes
      : undefined;
  const logins = sent.filter((one) => one.change === 'removed' && REGISTRY_CREDENTIALS.overlaps(one));

  return [
    ...(wanted?.coreDns === false && sent.some(CORE_DNS.has) ? ['dns'] : []),
    ...(wanted?.kubeProxy === false && sent.some(KUBE_PROXY.has) ? ['service'] : []),
    ...new Set(logins.map(hostOfLogin)),
  ];
}

/** The old form has the host in its path, unless all of `config` goes. Any registry may then have lost its login. */
function hostOfLogin(login: ConfigDifference): string {
  const steps = parseSetting(login).steps.slice(LOGINS_DEPTH);
  const host = steps.includes('auth', 1) ? steps.slice(0, steps.indexOf('auth', 1)) : steps;

  return nameOfDocument(login) ?? (host.join('.') || ANY_REGISTRY);
}

export const ANY_REGISTRY = '*';
/** The number of steps in `machine.registries.config`. */
const LOGINS_DEPTH = 3;

function sentBy(step: Step, { observation }: PlanInput): readonly ConfigDifference[] {
  const seen = nodeIn(observation, step.node ?? '');
  return ((seen && valueOf(seen.facts.config))?.differences ?? []).filter((difference) => sends(step, difference));
}
