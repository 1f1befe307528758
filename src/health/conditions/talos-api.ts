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
    const problems = answers.flatMap((answer) =>
      answer.kind === 'unasked' ? `${answer.node.spec.name}: ${answer.why}` : [],
    );
    const nodes = answers.filter(({ kind }) => kind === 'unasked').map(({ node }) => node.spec.name);
    if (problems[0] !== undefined) return { ...failed(withMore(problems[0], problems.length), problems), nodes };

    return succeeded(
      `${answers.length} of ${answers.length} nodes`,
      answers.map(({ node }) => `${node.spec.name}: OK`),
    );
  },
};
