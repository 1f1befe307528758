/** Reports API server restarts that interrupt the endpoint because no other control plane can take it over. */
import { knownIpsIn } from '../../../observe/facts/known-ips.ts';
import { byRule } from '../../../reference/rules/rules.ts';
import { controlPlaneAtEndpoint } from '../../../spec/etcd-starter.ts';
import type { Finding } from '../../../spec/finding.ts';
import { controlPlanes } from '../../../spec/model.ts';
import type { Draft } from '../step/draft.ts';
import { traitsOf } from '../step/step-kind.ts';

/** `keepsPods` is false for a plan whose other steps restart pods. */
export function endpointGapFindings(
  { input: { cluster, observation }, steps }: Draft,
  keepsPods = true,
): readonly Finding[] {
  const planes = controlPlanes(cluster);
  const alone = planes.length === 1 ? planes[0] : controlPlaneAtEndpoint(cluster, knownIpsIn(observation));
  const count = steps.filter((step) => step.node === alone?.name && traitsOf(step).restartsApiServer === true).length;
  if (alone === undefined || count === 0) return [];

  const what = 'the Kubernetes API';
  const why = planes.length === 1 ? 'is the only control plane' : 'has the address of the endpoint';
  const times = count === 1 ? ' while it restarts' : ` at each of its ${count} restarts`;
  const when = `for 20 to 50 seconds${times}, because ${alone.name} ${why}${keepsPods ? '. Pods keep running' : ''}`;

  return [
    {
      ...byRule('endpoint-gap'),
      message: `${what} is unavailable ${when}`,
      node: alone.name,
      outage: { what, when },
    },
  ];
}
