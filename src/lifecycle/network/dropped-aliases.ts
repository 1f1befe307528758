/**
 * Talos removes an address by the name that its config used for the link. If that is an alias which goes in the same change, it finds no such
 * link, and the address stays on the card until a reboot. A bond over that card then gets no answers.
 */
import { parseAllDocuments, type Document } from 'yaml';
import { sleep, timeoutSignal } from '../../base/system.ts';
import { settingDifferences } from '../../observe/machine-config/diff.ts';
import { readAll } from '../../talos-api/resources/kind.ts';
import { linkKind, type Link } from '../../talos-api/resources/links.ts';
import { aliasFor } from '../../talos/effective/link-alias.ts';
import { openNode, type OpenNode } from '../core/step/change-node.ts';
import { readRunningConfig, sendConfig } from '../core/step/send-config.ts';
import type { StepContext, StepTools } from '../core/step/step-context.ts';
import type { NodeStep, Step } from '../core/step/step.ts';

/** The documents that put a static address on a link, and their key for that link. */
const LINK_KEYS: Readonly<Record<string, string>> = { LinkConfig: 'name', Layer2VIPConfig: 'link' };

/** Talos takes a fraction of this to move the addresses. */
const SETTLE_MS = 3_000;
const RETURN_MS = 20_000;

interface Change {
  readonly running: string;
  readonly next: string;
}

const sent = new WeakMap<Step, { readonly before: string; readonly after: string }>();

/** Call it before `next` is tried. It stores the same network in other words, since a second try would roll back to the first. */
export async function leaveAliases(step: Step, context: StepContext, node: OpenNode, change: Change): Promise<void> {
  const after = withoutAliases(change, await readAll(node.session, linkKind, node.options));
  if (after === undefined) return;
  sent.set(step, { before: change.running, after });
  await sendConfig(node, after, 'no-reboot');
  await sleep(context.clock, SETTLE_MS, context.signal);
}

/** Gives a node that has rolled back the config that it had before `leaveAliases`. Otherwise its new LinkConfig would count as a hand edit. */
export async function returnToAliases(step: NodeStep, tools: StepTools, isDone: boolean): Promise<readonly string[]> {
  const configs = sent.get(step);
  if (isDone || configs === undefined) return [];

  try {
    const node = await openNode(step.node, { ...tools, signal: timeoutSignal(RETURN_MS) });
    if (node !== undefined && settingDifferences(await readRunningConfig(node), configs.after).length === 0) {
      await sendConfig(node, configs.before, 'no-reboot');
      return [];
    }
  } catch {
    // The warning says what is left.
  }

  return [
    `if ${step.node} reverts to its old network, it keeps a LinkConfig under its card's own name. The next change of its network then needs \`--prune\``,
  ];
}

/** The running config with the card's own name in place of each alias that goes while a bond or bridge comes. Undefined if there is none. */
export function withoutAliases(
  { running, next }: Change,
  links: readonly Pick<Link, 'name' | 'alias' | 'altNames'>[],
): string | undefined {
  // This schema keeps every value as it is written.
  const [documents = [], wanted = []] = [running, next].map((text) => parseAllDocuments(text, { schema: 'failsafe' }));
  const kept = namesOf(wanted, 'LinkAliasConfig').map(String);
  const dropped = links.filter(({ alias }) => alias !== '' && aliasFor(alias, kept) === undefined);
  const isJoining = ['BondConfig', 'BridgeConfig'].some((kind) => namesOf(wanted, kind).length > 0);
  let changes = 0;

  for (const document of isJoining ? documents : []) {
    const key = LINK_KEYS[String(document.get('kind'))];
    const card = key && dropped.find(({ alias }) => alias === document.get(key));
    if (!card) continue;
    // The name by MAC address holds when cards are renumbered, as the alias did.
    document.set(key, card.altNames.find((name) => name.startsWith('enx')) ?? card.name);
    changes += 1;
  }

  return changes === 0 ? undefined : documents.map((document) => document.toString({ lineWidth: 0 })).join('');
}

function namesOf(documents: readonly Document[], kind: string): readonly unknown[] {
  return documents.filter((document) => document.get('kind') === kind).map((document) => document.get('name'));
}
