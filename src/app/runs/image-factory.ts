/**
 * Submits schematics to Image Factories before machines pull from them. Asks before publishing private content, and explains how to submit
 * from another computer.
 */
import { IchorError } from '../../base/errors.ts';
import { shellWord } from '../../base/shell-word.ts';
import { wallClock } from '../../base/system.ts';
import { createFactoryClient } from '../../images/factory/client.ts';
import { provideImages, type RequiredImage, type Publication } from '../../images/factory/provide-images.ts';
import type { Fetch } from '../../images/http.ts';
import { pulledImages, type Step } from '../../lifecycle/core/index.ts';
import type { Cluster } from '../../spec/model.ts';
import type { Host } from '../environment/host.ts';

export interface FactoryAccess {
  /** The fetch function for Image Factory requests. Undefined in a simulation without a factory, where machines already have every image. */
  readonly fetch: Fetch | undefined;
  /** The `--confirm` values, which may include hosts of public factories. */
  readonly confirmed?: readonly string[];
  /** Asks a yes/no question. Absent in non-interactive use. */
  readonly ask?: (question: string) => Promise<boolean>;
  readonly isSimulated?: boolean;
  /** If true, prints the question instead of asking it. */
  readonly isRehearsal?: boolean;
  /** True during a run, in which machines pull the images themselves and `--no-submit` is available. */
  readonly isRun?: boolean;
}

/** Returns a function that prepares the images that a run's steps will pull, once per node. */
export function createStepPreparation(
  host: Host,
  cluster: Cluster,
  access: FactoryAccess,
): (steps: readonly Step[], signal: AbortSignal) => Promise<void> {
  const provided = new Set<string>();
  return async (steps, signal) => {
    const wanted = pulledImages(cluster, steps).filter(({ node }) => !provided.has(node));
    await prepareFactoryImages(host, cluster, { access: { ...access, isRun: true }, wanted }, signal);
    for (const { node } of wanted) provided.add(node);
  };
}

export async function prepareFactoryImages(
  host: Host,
  cluster: Cluster,
  { access, wanted }: { readonly access: FactoryAccess; readonly wanted: readonly RequiredImage[] },
  signal: AbortSignal,
): Promise<void> {
  if (wanted.length === 0) return;

  const { fetch } = access;
  if (fetch === undefined)
    return host.say(
      'This simulation has no Image Factory: no schematic is submitted, and its machines have every image.',
    );

  // Even a simulated factory runs in real time.
  const clock = wallClock;
  await provideImages(
    {
      open: (base) => createFactoryClient({ base, fetch, clock }),
      publish: (publication) => confirmPublication(host, access, publication),
      report: (text) => host.say(access.isSimulated === true ? `simulated: ${text}` : text),
      elsewhere:
        access.isRun === true ? (nodes, factory) => submitElsewhereHint(cluster.file, nodes, factory) : undefined,
    },
    wanted,
    signal,
  );
}

async function confirmPublication(user: Host, access: FactoryAccess, { host, lines }: Publication): Promise<void> {
  const what = `anybody who knows the id of a schematic can read it at ${host}. These parts may have to stay private:\n${lines.map((line) => `  ${line}`).join('\n')}`;
  if (access.isRehearsal === true) return user.say(`\`ichor apply\` will ask you first: ${what}`);
  if (access.confirmed?.includes(`publish:${host}`) === true) return;

  const hint = `To publish them, add --confirm publish:${host}. To keep them private, remove them from the image, or use your own factory: \`image: {factory: URL}\`.`;
  if (access.ask === undefined) throw new IchorError('refused', `no schematic was submitted: ${what}`, { hint });

  user.say(`${what.charAt(0).toUpperCase()}${what.slice(1)}`);
  if (!(await access.ask(`Submit them to ${host}?`)))
    throw new IchorError('refused', `the schematics were not submitted to ${host}`, { hint });
}

function submitElsewhereHint(file: string, nodes: readonly string[], factory: string): string {
  const texts = nodes.map((node) => `ichor image schematic --file ${shellWord(file)} --node ${node} > ${node}.yaml`);
  const posts = nodes.map((node) => `curl --data-binary @${node}.yaml ${shellWord(`${factory}/schematics`)}`);

  return [
    `No machine was touched. On a computer that reaches the factory, run \`ichor image submit --file ${shellWord(file)}\`. If Ichor is not installed there:`,
    ...texts.map((text) => `  here:  ${text}`),
    ...posts.map((text) => `  there: ${text}`),
    'Then run this again with --no-submit. Machines without internet access need your own Image Factory or image bundle: `image: {factory: URL}` (docs/guide/netboot.md).',
  ].join('\n');
}
