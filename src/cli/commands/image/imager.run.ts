/** `ichor image explain --imager`: prints the command that builds a node's installer with an extension of one's own. */
import { factoryFetchOf } from '../../../app/environment/environment.ts';
import { loadFile, selectNodes } from '../../../app/project/cluster-file.ts';
import { IchorError } from '../../../base/errors.ts';
import { groupBy, nodeNames } from '../../../base/node-names.ts';
import { createFactoryClient } from '../../../images/factory/client.ts';
import type { ImageFactory } from '../../../images/factory/port.ts';
import { imagerCommand, type ImagerCommand } from '../../../images/imager-command.ts';
import { factoryOf, unpinnedImageOf } from '../../../images/node-image.ts';
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { requireClusterAndWarn } from '../../cluster-file.ts';
import type { IchorContext } from '../../context.ts';
import { print, printJson, say } from '../../output.ts';
import { openEnvironment } from '../../world.ts';
import type { ImageFlags } from './route.ts';

interface NodeCommand extends ImagerCommand {
  readonly node: string;
  readonly schematicId: string;
  readonly secureboot: boolean;
}

export async function printImagerCommands(context: IchorContext, flags: ImageFlags): Promise<void> {
  const cluster = await requireClusterAndWarn(context, flags.file, '', async () => {
    const loaded = await loadFile(context, flags.file);
    // This command is the remedy for that error.
    const findings = loaded.findings.filter(
      ({ rule, severity }) => severity === 'error' && rule !== 'extension-unknown',
    );
    return { ...loaded, findings };
  });
  const environment = openEnvironment(context, {});
  const access = { fetch: factoryFetchOf(environment), clock: environment.clock };

  const commands: NodeCommand[] = [];
  for (const node of selectNodes(cluster, flags.node)) {
    const factory = createFactoryClient({ base: factoryOf(node), ...access });
    commands.push(await commandOf(cluster, node, factory, context.signal));
  }

  if (flags.output === 'json') {
    const nodes = commands.map(({ node, schematicId, command }) => ({ node, schematicId, imager: command }));
    return printJson(context, { nodes });
  }

  const groups = groupBy(commands, ({ command }) => command);
  const blocks = [...groups].map(([command, alike]) => `# ${nodeNames(alike.map(({ node }) => node))}\n${command}`);
  print(context, blocks.join('\n\n'));
  say(context, `\n${notesOn(commands).join('\n')}`);
}

async function commandOf(
  cluster: Cluster,
  node: NodeSpec,
  factory: ImageFactory,
  signal: AbortSignal,
): Promise<NodeCommand> {
  if (node.image.schematic !== undefined)
    throw new IchorError(
      'invalid-input',
      `${node.name} has its image only as a schematic id, so its content is unknown`,
      {
        hint: 'Replace `image.schematic` with `image.extensions` and `image.kernelArgs`. `ichor import cluster` reads them from the nodes.',
      },
    );

  const image = unpinnedImageOf(cluster, node);
  const official = {
    extensions: image.extensions.length === 0 ? [] : await factory.extensions(node.talos, signal),
    overlays: image.schematic?.overlay === undefined ? [] : await factory.overlays(node.talos, signal),
  };
  const { schematicId, secureboot } = image;

  return { node: node.name, schematicId, secureboot, ...imagerCommand(image, official, node.image.digests) };
}

function notesOn(commands: readonly NodeCommand[]): readonly string[] {
  const placeholders = [...new Set(commands.flatMap((one) => one.placeholders))];
  const outputs = [...new Set(commands.map(({ output }) => output))];

  return [
    ...placeholders.map((word) => `Replace ${word} with the container image of that extension.`),
    ...(commands.some(({ secureboot }) => secureboot)
      ? [
          "Put your own Secure Boot keys into ./secureboot (`talosctl gen secureboot uki -o secureboot`, and the same with `pcr`). The machine's firmware must trust them.",
        ]
      : []),
    `Push ${outputs.join(' or ')} to a registry that the nodes can reach, and set \`image.installer\` to it, with its digest.`,
    "The flags follow the imager's source. Ichor's tests have not run this command.",
  ];
}
