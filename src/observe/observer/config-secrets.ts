/**
 * Tells the redactor which values of the nodes' configs must not leave Ichor, wherever a fact or a log quotes them. A value that a reference fills,
 * or once filled, is hidden everywhere. Free text, and a value of which Ichor cannot tell that, is only kept out of what is stored or sent.
 */
import { memoizeByObject } from '../../base/once.ts';
import { isRecord } from '../../base/record.ts';
import { patternOfRedacted, REDACTED, type Redactor } from '../../secrets/redact.ts';
import { configValues, documentName } from '../../talos/config-values.ts';
import { FROM_BUNDLE } from '../../talos/settings/rows/keys.ts';
import { settingAt } from '../../talos/settings/setting.ts';
import { HIDDEN, leavesOfDocument, showValue, type ConfigLeaf } from '../../talos/settings/shown.ts';
import { memoryOf, visibilityOf } from '../../talos/settings/table.ts';
import type { HeldConfigs } from '../facts/config.ts';
import { settingId } from '../machine-config/diff.ts';
import type { Digest } from '../machine-config/digest.ts';

export interface ConfigSecretsDeps {
  readonly redactor: Redactor;
  readonly digest: Digest;
  /** The values that stand for references in the wanted configs, where those were not resolved. */
  readonly samples?: readonly string[];
}

/** No fact quotes a longer value or one of several lines, and the search for former values takes a digest at every position. */
const MAX_QUOTED_LENGTH = 300;

export class ConfigSecrets {
  readonly #deps: ConfigSecretsDeps;
  /** The configs that were last examined, by node. A run polls each node often, and its config seldom changes. */
  readonly #examined = new Map<string, string>();
  readonly #unexplained = new Set<string>();

  constructor(deps: ConfigSecretsDeps) {
    this.#deps = deps;
  }

  /** Examines the configs that a node holds. */
  learn(node: string, configs: HeldConfigs): void {
    const { redactor, digest, samples = [] } = this.#deps;

    // A report quotes logs, and a cluster without a file is always examined for one. Otherwise only a difference quotes a value.
    if (samples.length === 0 && configs.held.every((config) => config === configs.wanted)) return;

    const key = [...configs.held, configs.wanted].join('\0');
    if (this.#examined.get(node) === key) return;

    this.#examined.set(node, key);

    const ofFile = leavesOfConfig(configs.wanted ?? '');
    const inFile = new Set(ofFile.map(settingText));
    const foreign = configs.held.flatMap(leavesOfConfig).filter((leaf) => !inFile.has(settingText(leaf)));

    redactor.add(foreign.filter((leaf) => visibilityOfLeaf(leaf) === 'secret').map(({ text }) => text));
    redactor.addFormer(this.#filledByReferences(ofFile, foreign));

    const publicTexts = ofFile.filter(isPublic).flatMap(textsOfLeaf).join('\n');
    const isNotPublic = (text: string): boolean => isQuotable(text) && !publicTexts.includes(text);
    const freeTexts = [...ofFile, ...foreign].filter((leaf) => !isPublic(leaf)).flatMap(quotedForms);
    redactor.withhold(freeTexts.filter(isNotPublic), digest);

    const isOwn = ({ document, keys }: ConfigLeaf): boolean => configs.isDefault?.(settingId(document, keys)) !== true;
    for (const text of foreign.filter(isOwn).flatMap(textsOfLeaf).filter(isNotPublic)) this.#unexplained.add(text);
  }

  /** The values that nodes have and the file lacks, each once. A reference may have filled any of them in the past. */
  takeUnexplained(): readonly string[] {
    const values = [...this.#unexplained];
    this.#unexplained.clear();

    return values;
  }

  /** What the node has in the settings that the file fills from references. If `talos.<redacted>` is wanted, `old.example` was the secret in `talos.old.example`. */
  #filledByReferences(ofFile: readonly ConfigLeaf[], foreign: readonly ConfigLeaf[]): readonly string[] {
    if (foreign.length === 0) return [];

    return ofFile.flatMap((leaf) => {
      const hidden = this.#withoutReferences(settingText(leaf));
      if (hidden === settingText(leaf)) return [];

      const pattern = patternOfRedacted(hidden);
      const parts = foreign.flatMap((other) => pattern.exec(settingText(other))?.slice(1) ?? []);
      if (parts.length > 0) return parts;

      // The text around the reference may have changed too. An entry of a list has neighbours that have nothing to do with it.
      const isSingle = ofFile.filter((other) => isSamePlace(other, leaf)).length === 1;
      return isSingle ? foreign.filter((other) => isSamePlace(other, leaf)).map(({ text }) => text) : [];
    });
  }

  #withoutReferences(text: string): string {
    const { redactor, samples = [] } = this.#deps;
    let hidden = redactor.holdsSecret(text) ? redactLines(text, redactor) : text;

    for (const sample of samples.toSorted((left, right) => right.length - left.length))
      hidden = hidden.replaceAll(sample, REDACTED);

    return hidden;
  }
}

/** An ordinary word is hidden in the value, but not in the names of the document and its keys. */
function redactLines(text: string, redactor: Redactor): string {
  const [document = '', path = '', ...lines] = text.split('\n');
  const shown = redactor.redactJson({ document, path, to: lines.join('\n') });

  return [shown.document, shown.path, shown.to].join('\n');
}

const leavesByDocument = memoizeByObject((value: object) =>
  leavesOfDocument(documentName(value), value).filter(
    ({ document, keys }) => !FROM_BUNDLE.has(settingAt(document, keys)),
  ),
);

/** The bundle's values are left out, since the redactor knows its secrets and the rest is public. */
function leavesOfConfig(config: string): readonly ConfigLeaf[] {
  return (configValues(config) ?? []).filter(isRecord).flatMap(leavesByDocument);
}

/** Has no list indexes, since a changed entry may have moved. */
function settingText({ document, keys, text }: ConfigLeaf): string {
  return [document, keys.join('.'), text].join('\n');
}

function isSamePlace(leaf: ConfigLeaf, other: ConfigLeaf): boolean {
  return leaf.document === other.document && leaf.keys.join('.') === other.keys.join('.');
}

function visibilityOfLeaf({ document, keys }: ConfigLeaf) {
  return visibilityOf(settingAt(document, keys));
}

function isPublic(leaf: ConfigLeaf): boolean {
  return visibilityOfLeaf(leaf) === 'public';
}

function isQuotable(text: string): boolean {
  return text.length <= MAX_QUOTED_LENGTH && !text.includes('\n');
}

/** The value, and the keys that the user has chosen, such as a registry's host. No key of Talos' schema has a dot, and the kernel names its own values. */
function textsOfLeaf({ document, keys, text }: ConfigLeaf): readonly string[] {
  const isKernelValue = memoryOf(settingAt(document, keys)) === 'kernel';

  // Kubernetes and Talos report an address without its prefix length.
  const address = /^([\da-f.:]+)\/\d+$/i.exec(text)?.slice(1) ?? [];

  return [text, ...address, ...keys.filter((key) => key.includes('.') && !isKernelValue)];
}

/** The value, and what a plan shows of it if the user has written it, such as the host of a URL. */
function quotedForms({ document, keys, text }: ConfigLeaf): readonly string[] {
  const shown = showValue({ document, keys, origin: 'file' }, text, 'content');
  const isPartOfValue = shown !== HIDDEN && !shown.startsWith('(');

  return isPartOfValue ? [text, shown] : [text];
}
