/**
 * Submits schematics and has installers built before machines pull them. Machines cannot install or upgrade to an image with extensions until
 * this is done.
 */
import { IchorError, messageOf } from '../../base/errors.ts';
import { VANILLA_SCHEMATIC_ID } from '../../talos/schematic/schematic.ts';
import type { ImagePlan } from '../plan-image.ts';
import { isPublicFactory, parseInstallerImage } from '../urls.ts';
import { verifyPins } from './pinned-extensions.ts';
import type { ImageFactory } from './port.ts';
import { revealedBy } from './revealed.ts';
import { groupBy } from '../../base/node-names.ts';

export interface RequiredImage {
  readonly node: string;
  /** The factory's URL. */
  readonly factory: string;
  readonly image: ImagePlan;
  /** True if the node needs the installer image. False if it needs only boot media. */
  readonly installs: boolean;
  /** Digests of pinned extensions, by short name. */
  readonly digests?: Readonly<Record<string, string>>;
}

export interface ProvideDependencies {
  open(factory: string): ImageFactory;
  /** Asks for consent before private data is sent to a public factory. Rejects if consent is refused. */
  publish(publication: Publication): Promise<void>;
  readonly report: (text: string) => void;
  /** Builds the hint for a factory that only the machines may be able to reach. If absent, an unreachable factory is always an error. */
  readonly elsewhere?: (nodes: readonly string[], factory: string) => string;
}

export interface Publication {
  readonly host: string;
  /** One line per revealed item, such as `cp-1: the kernel argument ip (an address)`. */
  readonly lines: readonly string[];
}

/** One image of one factory, and the nodes that want it. */
interface ImageGroup extends Omit<RequiredImage, 'node'> {
  readonly nodes: readonly string[];
}

/** The number of installers built in parallel. */
const MAX_PARALLEL_BUILDS = 4;

export async function provideImages(
  deps: ProvideDependencies,
  wanted: readonly RequiredImage[],
  signal: AbortSignal,
): Promise<void> {
  const verified = new Set<string>();
  for (const {
    node,
    factory,
    image: { talos },
    digests,
  } of wanted) {
    const key = JSON.stringify([factory, talos, digests]);
    if (digests !== undefined && !verified.has(key))
      await verifyPins(deps.open(factory), { node, talos, digests }, signal);
    verified.add(key);
  }

  const groups = groupsOf(wanted);
  for (const factory of new Set(groups.map((group) => group.factory)))
    await provideFromFactory(
      deps,
      groups.filter((group) => group.factory === factory),
      signal,
    );
}

/** Lists the public factories to which these images would reveal addresses or secrets, with the affected nodes. Makes no requests. */
export function publicationsOf(
  wanted: readonly RequiredImage[],
): readonly { host: string; nodes: readonly string[] }[] {
  const revealing = groupsOf(wanted).filter(
    ({ factory, image }) => isPublicFactory(factory) && revealedBy(image.schematic ?? {}).length > 0,
  );
  return [...groupBy(revealing, ({ factory }) => hostOf(factory))].map(([host, groups]) => ({
    host,
    nodes: [...new Set(groups.flatMap(({ nodes }) => nodes))],
  }));
}

/** Groups the nodes by image. Skips custom installers, which the factory does not build. */
function groupsOf(wanted: readonly RequiredImage[]): readonly ImageGroup[] {
  const groups = new Map<string, ImageGroup>();
  for (const { node, ...requiredImage } of wanted) {
    const { urls, schematicId, talos } = requiredImage.image;
    const installer = parseInstallerImage(urls.installer);
    const isNamed =
      installer.kind !== 'factory' ||
      installer.schematicId !== schematicId ||
      installer.host !== hostOf(requiredImage.factory);
    if (requiredImage.installs && isNamed) continue;

    const key = [requiredImage.factory, schematicId, requiredImage.installs ? urls.installer : talos].join(' ');
    groups.set(key, { ...requiredImage, nodes: [...(groups.get(key)?.nodes ?? []), node] });
  }

  return [...groups.values()];
}

async function provideFromFactory(
  deps: ProvideDependencies,
  groups: readonly ImageGroup[],
  signal: AbortSignal,
): Promise<void> {
  const [first] = groups;
  if (first === undefined) return;

  const host = hostOf(first.factory);
  const factory = deps.open(first.factory);

  try {
    await submitNew(deps, factory, { groups, host }, signal);
  } catch (reason) {
    if (!(reason instanceof IchorError) || !['unreachable', 'deadline'].includes(reason.code)) throw reason;
    handleUnreachableFactory(deps, groups, reason);
    return;
  }

  const installers = groups.filter(({ installs }) => installs);
  for (let start = 0; start < installers.length; start += MAX_PARALLEL_BUILDS)
    await Promise.all(
      installers.slice(start, start + MAX_PARALLEL_BUILDS).map((group) => build(deps, factory, group, signal)),
    );
}

async function submitNew(
  { publish, report }: ProvideDependencies,
  factory: ImageFactory,
  { groups, host }: { readonly groups: readonly ImageGroup[]; readonly host: string },
  signal: AbortSignal,
): Promise<void> {
  const unknown: ImageGroup[] = [];
  for (const group of groups) if (!(await isKnown(factory, group, signal))) unknown.push(group);
  const lines = unknown.flatMap(({ nodes, image }) =>
    revealedBy(image.schematic ?? {}).map((what) => `${nodes.join(', ')}: ${what}`),
  );
  if (isPublicFactory(factory.base) && lines.length > 0) await publish({ host, lines });

  // A node's ISO and its installer are two images, and may have the same schematic.
  const reported = new Set<string>();
  for (const group of unknown) {
    const { image, nodes } = group;
    const { id } = await factory.submit(image.schematic ?? {}, signal);
    checkId(group, id);

    const line = `${host} accepted the schematic for ${nodes.join(', ')}: ${id}`;
    if (!reported.has(line)) report(line);
    reported.add(line);
  }
}

async function isKnown(factory: ImageFactory, group: ImageGroup, signal: AbortSignal): Promise<boolean> {
  const { schematic, schematicId } = group.image;
  if (schematic !== undefined) {
    const id = await factory.find(schematic, signal);
    if (id !== undefined) checkId(group, id);
    return id !== undefined;
  }

  if ((await factory.read(schematicId, signal)) !== undefined) return true;

  throw new IchorError(
    'not-found',
    `${hostOf(group.factory)} does not know the schematic ${schematicId}, which ${group.nodes.join(', ')} references by id`,
    {
      hint: 'Submit the schematic to that factory, or list its content (`image: {extensions: […], kernelArgs: […]}`) in place of the id.',
    },
  );
}

/** Throws if an older factory computes a different id, because configs refer to the installer by the newer id. */
function checkId({ image, nodes, factory }: ImageGroup, id: string): void {
  if (id === image.schematicId) return;
  throw new IchorError(
    'unsupported',
    `${hostOf(factory)} runs Image Factory 1.4.0 or older, and gives the schematic of ${nodes.join(', ')} the id ${id}, not ${image.schematicId}`,
    { hint: `Update the factory, or use that id: \`image: {schematic: ${id}}\`.` },
  );
}

async function build(
  { report }: ProvideDependencies,
  factory: ImageFactory,
  group: ImageGroup,
  signal: AbortSignal,
): Promise<void> {
  const { image, nodes } = group;
  const names = nodes.join(', ');
  const host = hostOf(group.factory);
  report(
    `waiting for ${host} to provide the Talos ${image.talos} installer for ${names} (a new build takes a minute or more)`,
  );

  try {
    await factory.buildInstaller(image.urls.installer, signal);
  } catch (reason) {
    if (!(reason instanceof IchorError) || !['not-found', 'invalid-input'].includes(reason.code)) throw reason;
    throw new IchorError(reason.code, `${host} has no installer for ${names}: ${reason.message}`, {
      hint: `${factory.base}/versions lists the available Talos versions, and ${factory.base}/version/${image.talos}/extensions/official lists the extensions.`,
      cause: reason,
    });
  }
}

/** An unreachable factory is an error if a schematic needs submitting. Otherwise it is a warning, since the machines may still reach it. */
function handleUnreachableFactory(
  { elsewhere, report }: ProvideDependencies,
  groups: readonly ImageGroup[],
  reason: IchorError,
): void {
  if (elsewhere === undefined) throw reason;

  const [{ factory } = { factory: '' }] = groups;
  const host = hostOf(factory);
  const open = groups.filter(({ image }) => image.schematic !== undefined && !isAlwaysKnown(image, factory));
  if (open.length === 0) {
    report(
      `warning: ${messageOf(reason)}. No schematic has to be submitted, and the machines pull from ${host} themselves.`,
    );
    return;
  }

  const nodes = open.flatMap((group) => group.nodes);
  throw new IchorError(
    reason.code,
    `${host} is unreachable from this computer, and may not know the schematics of ${nodes.join(', ')}, which those nodes need to get an image (${reason.message})`,
    {
      hint: elsewhere(
        open.map((group) => group.nodes[0] ?? ''),
        factory,
      ),
      cause: reason,
    },
  );
}

/** The public factory always knows the empty schematic. */
function isAlwaysKnown({ schematicId }: ImagePlan, factory: string): boolean {
  return schematicId === VANILLA_SCHEMATIC_ID && isPublicFactory(factory);
}

function hostOf(factory: string): string {
  return new URL(factory).host;
}
