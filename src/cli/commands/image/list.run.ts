import { bootAdvice, mediaOf } from '../../../catalog/boot.ts';
import type { ImagePlan } from '../../../images/plan-image.ts';
import type { Cluster, NodeSpec } from '../../../spec/model.ts';
import { schematicId } from '../../../talos/schematic/schematic.ts';
import type { IchorContext } from '../../context.ts';
import { requireCluster } from '../../cluster-file.ts';
import { describeImageComponent } from '../../cluster/explain-term.ts';
import { firstBootImageOf, imageOf, mediaImageOf } from '../../../images/node-image.ts';
import { stdoutColours, print, printJson } from '../../output.ts';
import { renderTable } from '../../terminal/table.ts';
import type { ExplainImageFlags, ImageFlags } from './route.ts';
import { selectNodes } from '../../../app/project/cluster-file.ts';
import { selectImages } from './select.ts';

interface NodeImagePlan {
  readonly node: NodeSpec;
  readonly image: ImagePlan;
}

export async function runList(this: IchorContext, flags: ImageFlags): Promise<void> {
  const images = await planNodeImages(this, flags);
  if (flags.output === 'json') {
    printJson(this, {
      nodes: images.map(({ node, image }) => ({
        node: node.name,
        talos: image.talos,
        platform: image.platform,
        arch: image.arch,
        secureboot: image.secureboot,
        schematicId: image.schematicId,
        schematicIdOlder: image.schematicIdOlder,
        extensions: image.extensions,
        kernelArgs: image.kernelArgs,
        installer: image.urls.installer,
        boot: node.boot,
      })),
    });
    return;
  }

  const rows = images.map(({ node, image }) => [
    node.name,
    `${image.talos} ${image.platform}-${image.arch}${image.secureboot ? '-secureboot' : ''}`,
    image.schematicId.slice(0, 12),
    image.extensions.join(' ') || '-',
    image.kernelArgs.join(' ') || '-',
    mediaOf(node.boot).join(', then ') || '-',
    image.urls.installer,
  ]);
  print(this, renderTable(['NODE', 'IMAGE', 'SCHEMATIC', 'EXTENSIONS', 'ARGUMENTS', 'BOOTS BY', 'INSTALLER'], rows));
}

export async function runExplainImage(this: IchorContext, flags: ExplainImageFlags): Promise<void> {
  if (flags.imager === true) return (await import('./imager.run.ts')).printImagerCommands(this, flags);

  const images = await planNodeImages(this, flags);
  if (flags.output === 'json') {
    printJson(this, {
      nodes: images.map(({ node, image: { schematicId: id, explain, checks, commandLine, findings } }) => ({
        node: node.name,
        schematicId: id,
        parts: explain,
        commandLine,
        checks,
        boot: adviceFor(node),
        findings,
      })),
    });
    return;
  }

  const colours = stdoutColours(this);
  print(
    this,
    images
      .map(({ node, image }) =>
        [
          `${colours.bold(node.name)} ${image.schematicId}`,
          ...(image.explain.length === 0
            ? ['  plain Talos']
            : image.explain.map((part) => `  ${describeImageComponent(part)}`)),
          ...adviceFor(node).map((line) => `  boot: ${line}`),
          ...image.checks.map((check) => `  after boot: ${check}`),
          ...image.findings.map(({ severity, message }) => `  ${severity}: ${message}`),
        ].join('\n'),
      )
      .join('\n\n'),
  );
}

export async function runUrls(this: IchorContext, flags: ImageFlags): Promise<void> {
  const { cluster, nodes } = await selectImages(this, flags, flags.node);
  const images = planImages(cluster, nodes);
  if (flags.output === 'json') {
    printJson(this, {
      nodes: images.map(({ node, image: { schematicId: id, talos, platform, arch, secureboot, urls } }) => ({
        node: node.name,
        schematicId: id,
        talos,
        platform,
        arch,
        secureboot,
        urls,
      })),
    });
    return;
  }

  const rows = images.flatMap(({ node, image }) =>
    Object.entries(image.urls).map(([kind, url]) => [node.name, kind, String(url)]),
  );
  print(this, renderTable(['NODE', 'WHAT', 'ADDRESS'], rows));
}

export async function runSchematic(this: IchorContext, flags: ImageFlags): Promise<void> {
  const cluster = await requireCluster(this, flags.file);
  const images = selectNodes(cluster, flags.node).flatMap((node) =>
    (node.meta === undefined ? [imageOf] : [imageOf, firstBootImageOf]).map((of) => ({
      node,
      image: of(cluster, node),
    })),
  );
  const texts = new Map<string, { readonly nodes: string[]; readonly text: string | undefined }>();

  for (const { node, image } of images) {
    const known = texts.get(image.schematicId);
    // A schematic that the spec names only by id has no text.
    const text = image.schematic === undefined ? undefined : schematicId(image.schematic).canonical;
    if (known === undefined) texts.set(image.schematicId, { nodes: [node.name], text });
    else known.nodes.push(node.name);
  }

  const schematics = [...texts].map(([id, { nodes, text }]) => ({ id, nodes, schematic: text }));
  if (flags.output === 'json') return printJson(this, { schematics });

  print(
    this,
    schematics
      .map(
        ({ id, nodes, schematic }) =>
          `# ${nodes.join(', ')}: ${id}\n${schematic ?? '# specified by id; the schematic is stored at the factory\n'}`,
      )
      .join('---\n'),
  );
}

function adviceFor({ name, talos, boot, image, power }: NodeSpec): readonly string[] {
  return bootAdvice(boot, {
    name,
    talos,
    secureboot: image.secureboot,
    kernelArgs: image.kernelArgs,
    isNetworkFirst: power?.netboot,
  });
}

async function planNodeImages(context: IchorContext, flags: ImageFlags): Promise<readonly NodeImagePlan[]> {
  const cluster = await requireCluster(context, flags.file);
  return planImages(cluster, selectNodes(cluster, flags.node));
}

function planImages(cluster: Cluster, nodes: readonly NodeSpec[]): readonly NodeImagePlan[] {
  return nodes.map((node) => {
    const image = imageOf(cluster, node);
    // Use the boot media's URLs: `boot.media` may pin another image, and only boot media carry META.
    const { urls, explain, findings } = firstBootImageOf(cluster, node);
    const { pxe, uki, diskImage, qcow2 } = urls;
    const media = {
      iso: mediaImageOf(cluster, node).urls.iso,
      pxe,
      uki,
      diskImage,
      qcow2,
    };

    return { node, image: { ...image, explain, findings, urls: { ...image.urls, ...media } } };
  });
}
