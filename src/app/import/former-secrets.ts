/** Lets `import live` tell a setting that somebody made on a node from the value of a variable that has left the cluster file. */
import { openBundle } from '../credentials/secrets.ts';
import type { Host } from '../environment/host.ts';
import { withLifecycle, type ClusterTarget } from '../runs/operate.ts';

/** Observes the cluster, which teaches the host's redactor the former values, or withholds all foreign ones if their record cannot be read. */
export async function learnFormerSecrets(host: Host, target: ClusterTarget): Promise<void> {
  const bundle = await openBundle(host, target.cluster);
  const session = {
    ...target,
    bundle,
    command: 'ichor plan',
    configs: 'samples',
    isJournaled: false,
    skipsGit: true,
  } as const;

  await withLifecycle(host, session, (lifecycle) => lifecycle.plan({}, host.signal));
}
