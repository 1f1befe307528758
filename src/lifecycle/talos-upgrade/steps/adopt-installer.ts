/** Records the user's confirmation that a node runs the file's installer. Nothing is sent to the node. */
import { installerState } from '../../../observe/facts/installer.ts';
import { nodeIn } from '../../../observe/facts/observation.ts';
import { recordInstaller } from '../record-installer.ts';
import { defineStep, done, due } from '../../core/step/step-kind.ts';
import type { NodeStep } from '../../core/step/step.ts';

export const adoptInstaller = defineStep<NodeStep<{ installer: string; talos: string }>>({
  kind: 'adopt-installer',
  scope: 'node',
  reads: ['talos', 'bootId', 'kubernetesNode'],
  readsKubernetes: true,
  deadlineMs: 5 * 60_000,
  describe: ({ node, args }) => `record ${args.installer} as the installer of ${node}`,
  judge({ node, args }, observation) {
    const seen = nodeIn(observation, node);
    const isRecorded = seen !== undefined && installerState(seen, args.installer)?.from === args.installer;
    return isRecorded ? done('the installer is recorded on its Node') : due(`the Node ${node} to record its installer`);
  },
  action: {
    async run({ node, args }, context) {
      await recordInstaller(context, node, { image: args.installer, talos: args.talos });
      return { kind: 'accepted' };
    },
  },
});
