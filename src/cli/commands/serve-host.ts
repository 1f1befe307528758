/** Connects the boot server and the config server to the command that runs them. */
import type { ClusterSource, ServerHost } from '../../app/netboot/host.ts';
import { checkReinstall } from '../../app/netboot/reinstall-check.ts';
import { createFileReader } from '../cluster-file.ts';
import { openFeatures, sampleFeatures } from '../../app/project/features.ts';
import { hasBundle, issueCredentials, openBundle } from '../../app/credentials/secrets.ts';
import { verifyRendered } from '../../app/project/verify.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import type { FileFlags } from '../flags.ts';
import { say } from '../output.ts';
import { openEnvironment } from '../world.ts';

export function openServerHost(
  context: IchorContext,
  { file = defaultFile(context.cwd) }: FileFlags,
): { readonly host: ServerHost; readonly source: ClusterSource } {
  const environment = openEnvironment(context, {});
  return {
    host: {
      environment,
      random: context.random,
      signal: context.signal,
      inform: (text) => say(context, text),
      warn: (text) => say(context, `warning: ${text}`),
    },
    source: {
      file,
      read: createFileReader(context, file),
      hasBundle: (cluster) => hasBundle(context, cluster),
      openBundle: (cluster) => openBundle(context, cluster),
      issueCredentials: async (bundle) => (await issueCredentials(bundle, context)).talos,
      // Simulated machines get no real secret, and no short-lived key is created for them.
      openFeatures: async (cluster) =>
        (environment.simulated === undefined
          ? await openFeatures(context, cluster, { fetchesEphemeral: true })
          : sampleFeatures(context, cluster)
        ).features,
      async checkReinstall(cluster, nodes) {
        // Nodes cannot be queried without the secrets bundle.
        if (!hasBundle(context, cluster))
          return say(
            context,
            `warning: ${cluster.secrets} is not here, so Ichor cannot check that these machines are workers.`,
          );

        const { withLifecycle } = await import('../../app/runs/operate.ts');
        const bundle = await openBundle(context, cluster);
        await withLifecycle(
          context,
          { cluster, bundle, environment, command: 'ichor plan', configs: 'samples', isJournaled: false },
          (lifecycle) => checkReinstall(lifecycle, cluster, nodes, context.signal),
        );
      },
      verify: verifyRendered,
    },
  };
}
