import { openBundle } from '../../../app/credentials/secrets.ts';
import { selectNodes } from '../../../app/project/cluster-file.ts';
import { openLifecycle } from '../../../app/runs/session.ts';
import { imageOf, wantedImage } from '../../../images/node-image.ts';
import { contentGaps, nodeImageDrift } from '../../../lifecycle/config/index.ts';
import { requireCluster } from '../../cluster-file.ts';
import type { IchorContext } from '../../context.ts';
import { Exit } from '../../failure.ts';
import { stdoutColours, print, printJson } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { DiffFlags } from './route.ts';

export async function runDiff(this: IchorContext, flags: DiffFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const selected = selectNodes(cluster, flags.node);
  const environment = openEnvironment(this, flags);
  await using lifecycle = await openLifecycle(this, {
    cluster,
    bundle: await openBundle(this, cluster),
    environment,
    command: 'ichor image diff',
    at: flags.at,
  });

  const { observation } = await lifecycle.status(this.signal);
  const nodes = selected.flatMap((node) => {
    const observed = observation.nodes.find((candidate) => candidate.node === node.name);
    if (observed === undefined) return [];

    const wanted = wantedImage(imageOf(cluster, node));
    return [
      {
        node: node.name,
        reached: observed.reached.kind,
        image: nodeImageDrift(observed, wanted),
        gaps: contentGaps(observed, wanted),
      },
    ];
  });

  if (flags.output === 'json') printJson(this, { nodes });
  else {
    const colours = stdoutColours(this);
    const lines = nodes.map(({ node, image, gaps }) => {
      if (gaps.length > 0) return `${colours.yellow('!')} ${node}: runs the desired image, but ${gaps.join('; ')}`;
      if (image.kind === 'same') return `${colours.green('=')} ${node}: runs the desired image`;
      if (image.kind === 'unknown') return `${colours.dim('?')} ${node}: ${image.why}`;

      return [
        `${colours.yellow('~')} ${node}: needs an upgrade`,
        ...image.drift.text.map((text) => `    ${text}`),
      ].join('\n');
    });
    print(this, lines.join('\n'));
  }

  if (nodes.length > 0 && nodes.every(({ reached }) => reached === 'unreachable')) throw new Exit(5);
  if (nodes.some(({ image }) => image.kind === 'differs')) throw new Exit(2);
}
