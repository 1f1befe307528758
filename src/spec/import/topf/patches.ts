/** Builds a node's topf patches in two forms: as topf applies them, and as they are written to the cluster file. */
import { isMap, type Document } from 'yaml';
import { IchorError } from '../../../base/errors.ts';
import { readYamlDocuments, scalarsAsWritten } from '../../../base/yaml-text.ts';
import { documentName } from '../../../talos/config-values.ts';
import { isRecord } from '../../patch-facts.ts';
import type { DraftPatch } from '../draft.ts';
import { goText } from '../go-template/functions.ts';
import { runTemplate } from '../go-template/run.ts';
import { plainDocuments, refuseLostValues } from '../plain-yaml.ts';
import { isControlledByKey, type Key } from '../settings.ts';
import type { TopfSecrets } from './secrets.ts';
import { matchSettings, settingAt } from '../../../talos/settings/setting.ts';
import { TOPF_FUNCTIONS } from './functions.ts';
import { otherField } from './template-data.ts';

export interface TopfFile {
  /** The path relative to the project folder, for messages. */
  readonly name: string;
  /** The path to write in the cluster file. */
  readonly path: string;
  /** The decrypted content. */
  readonly text: string;
  readonly encrypted?: string;
}

export interface TemplateInput {
  /** The template data with real secrets (`open`) and with markers instead (`marked`). */
  readonly data: { readonly open: unknown; readonly marked: unknown };
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly secrets: TopfSecrets;
}

export interface EvaluatedPatch {
  readonly file: TopfFile;
  /** Each document is applied as a separate patch. */
  readonly documents: readonly unknown[];
  /** The text with secrets as `${NAME}`. Undefined if secrets affect its structure; they are then found by value. */
  readonly referring: string | undefined;
  readonly open: string;
  /** The template's own comments, which are not in its output. */
  readonly comments: readonly string[];
}

export function isTemplate({ name }: Pick<TopfFile, 'name'>): boolean {
  return name.endsWith('.tpl');
}

const TEMPLATE_HINT = 'Replace the template with its output (`topf render` shows it), or use `ichor import cluster`.';

export function runTopfTemplate(file: TopfFile, { data, env, secrets }: TemplateInput, side: 'open' | 'marked') {
  if (/^[^#\n]*\bref\+[a-z0-9]+:\/\//m.test(file.text))
    throw new IchorError(
      'invalid-input',
      `${file.name} has a vals reference (ref+…), which topf resolves in a template only from 0.7 on`,
      { hint: 'Move the reference into `data` of topf.yaml, or use `ichor import cluster`.' },
    );

  return runTemplate(file.text, {
    data: data[side],
    place: file.name,
    hint: TEMPLATE_HINT,
    otherField,
    functions: { ...TOPF_FUNCTIONS, env: (name) => secrets.environment(goText(name), env[goText(name)])[side] },
  });
}

export function evaluatedPatch(file: TopfFile, input: TemplateInput): EvaluatedPatch {
  if (!isTemplate(file)) {
    const { open, referring } = input.secrets.ofFile(file.text, file.encrypted);
    return { file, documents: documentsIn(open === '' ? file.text : open, file), open, referring, comments: [] };
  }

  const { text: open, comments } = runTopfTemplate(file, input, 'open');
  const documents = documentsIn(open, file);

  try {
    return {
      file,
      documents,
      open,
      comments,
      referring: input.secrets.referring(open, runTopfTemplate(file, input, 'marked').text),
    };
  } catch (reason) {
    // The template validates a secret's format, and rejected the marker.
    if (reason instanceof IchorError) return { file, documents, open, comments, referring: undefined };
    throw reason;
  }
}

function documentsIn(text: string, { name }: TopfFile): readonly unknown[] {
  refuseLostValues(text, name);

  try {
    const documents = plainDocuments(text);
    if (documents.every(isRecord)) return documents.filter((document) => Object.keys(document).length > 0);
  } catch (reason) {
    throw reason instanceof IchorError ? new IchorError('invalid-input', `${name}: ${reason.message}`) : reason;
  }

  throw new IchorError('invalid-input', `${name} is not a strategic merge patch, the only kind that topf accepts`);
}

/**
 * References the patch file if it is usable unchanged, and otherwise inlines its text and comments. Template settings covered by `keys` are
 * removed. Returns undefined if nothing is left.
 */
export function keptPatch(
  { file, referring, open, documents, comments }: EvaluatedPatch,
  keys: readonly Key[],
): DraftPatch | undefined {
  const written = referring ?? open;
  const text = withoutSettings(written, (document, path) =>
    isTemplate(file)
      ? keys.some((key) => isControlledByKey(key, { document, path })) || isInstaller(document, path)
      : isInstaller(document, path),
  );
  if (plainDocuments(text).length === 0) return undefined;

  // Reference the file only if its documents are distinct, because Talos allows each document only once per patch.
  const isOnePatch = new Set(documents.map(documentName)).size === documents.length;
  if (text === file.text && isOnePatch && !isTemplate(file) && file.encrypted === undefined)
    return { text, reference: `@${file.path}` };

  const above = comments.flatMap((comment) => comment.split('\n').map((line) => `# ${line.trim()}`));
  return {
    text,
    comment: `from ${file.name}`,
    hasOwnVariables: referring !== undefined,
    remarks: [{ path: [], above, below: [] }],
  };
}

/** True if the path is the installer image. Keeping that image in a patch would pin the Talos version. */
function isInstaller(document: string, keys: readonly string[]): boolean {
  return matchSettings('machine.install.image', 'UnattendedInstallConfig.installer').is(settingAt(document, keys));
}

/** Removes the settings for which `shouldRemove` is true. Returns the text unchanged if there are none. */
export function withoutSettings(
  text: string,
  shouldRemove: (document: string, path: readonly string[]) => boolean,
): string {
  const documents = readYamlDocuments(text, { prettyErrors: false, customTags: scalarsAsWritten });
  if (documents.some(({ errors }) => errors.length > 0)) return text;

  let isChanged = false;
  const prune = (holder: unknown, name: string, path: readonly string[]): void => {
    if (!isMap(holder)) return;
    holder.items = holder.items.filter(({ key, value }) => {
      const inner = [...path, String(key)];
      const wasFilled = isMap(value) && value.items.length > 0;
      if (!shouldRemove(name, inner)) prune(value, name, inner);
      const isKept = !shouldRemove(name, inner) && !(wasFilled && value.items.length === 0);
      isChanged ||= !isKept;
      return isKept;
    });
  };
  const kept = documents.filter((document: Document) => {
    const name = documentName(document.toJS());
    if (!isMap(document.contents)) return false;

    const count = document.contents.items.length;
    if (!shouldRemove(name, [])) prune(document.contents, name, []);
    const hasBody = document.contents.items.some(({ key }) => !/^(apiVersion|kind|version)$/.test(String(key)));
    isChanged ||= shouldRemove(name, []);

    return !shouldRemove(name, []) && (hasBody || document.contents.items.length === count);
  });

  return isChanged
    ? kept.map((document) => document.toString({ lineWidth: 0, directives: false })).join('---\n')
    : text;
}
