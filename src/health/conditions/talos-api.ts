/** Every node's Talos API answers with the cluster's certificates (Talos: "apid to be ready"). */
import { failed, succeeded, type HealthCheck } from '../check.ts';
import { askEach } from '../every-node.ts';
import { TALOS_API_CONDITION_TITLE, withMore } from '../combined-verdict.ts';
import { readOne } from '../../talos-api/resources/kind.ts';
import { machineStatusKind } from '../../talos-api/resources/machine-status.ts';

export const talosApi: HealthCheck = {
  name: 'talos-api',
  title: TALOS_API_CONDITION_TITLE,
  stage: 'talos-api',
  isPrerequisite: true,
  async check(input) {
    // Any request would test the API. Read the machine status, since another condition needs it anyway.
    const answers = await askEach(input, input.nodes, ({ session }) =>
      readOne(session, machineStatusKind, undefined, { signal: input.signal }),
    );
    const silent = answers.flatMap((answer) =>
      answer.kind === 'unasked' ? [[answer.node.spec.name, answer.why] as const] : [],
    );
    const problems = silent.map(([node, why]) => `${node}: ${why}`);
    const details = { nodes: silent.map(([node]) => node), reasons: Object.fromEntries(silent) };
    if (problems[0] !== undefined) return { ...failed(withMore(problems[0], problems.length), problems), ...details };

    return succeeded(
      `${answers.length} of ${answers.length} nodes`,
      answers.map(({ node }) => `${node.spec.name}: OK`),
    );
  },
};
