import { IchorError } from '../../../base/errors.ts';
import { requireCluster } from '../../cluster-file.ts';
import { writeKeptSecrets } from '../../../app/backups/kept-secrets.ts';
import { openBundle } from '../../../app/credentials/secrets.ts';
import { openLifecycle } from '../../../app/runs/session.ts';
import type { IchorContext } from '../../context.ts';
import { say } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { SaveFlags } from './route.ts';

export async function runSave(this: IchorContext, flags: SaveFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const { keep } = cluster;
  if (keep === undefined)
    throw new IchorError('invalid-input', `${cluster.file} lists no Secrets to keep`, {
      hint: 'Set `keep: {secrets: [NAMESPACE/NAME, …]}` in the cluster file.',
    });

  const bundle = await openBundle(this, cluster);
  const environment = openEnvironment(this, flags);
  await using lifecycle = await openLifecycle(this, {
    cluster,
    bundle,
    environment,
    command: 'ichor secrets save',
    configs: 'samples',
  });

  const items = await lifecycle.keptSecrets(this.signal);
  const file = await writeKeptSecrets(
    this,
    { cluster, simulated: environment.simulated, recipients: flags.age },
    items,
  );
  const names = items.flatMap(({ kind, metadata }) =>
    kind === 'Secret' ? [`${metadata.namespace ?? 'default'}/${metadata.name}`] : [],
  );
  say(this, `${file}: ${names.join(', ')}. A new cluster gets these Secrets before GitOps starts.`);
}
