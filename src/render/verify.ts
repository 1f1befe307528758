/**
 * Validates a rendered config before it is sent. Reports settings that this Talos release rejects on the node's platform, and unfilled
 * placeholders. Each finding points to where the value was set.
 */
import type { SourcePosition } from '../base/errors.ts';
import { byRule, type RuleId } from '../reference/rules/rules.ts';
import type { Finding } from '../spec/finding.ts';
import type { NodeSpec } from '../spec/model.ts';
import { createPatchReader } from '../spec/patch-facts.ts';
import { mayBeUnfilled, unfilledFinding, findUnfilledValues } from '../spec/unfilled.ts';
import type { Document } from '../talos/documents-text.ts';
import { pathText, type ConfigFinding } from '../talos/documents/finding.ts';
import type { ValidationMode } from '../talos/validate/rule.ts';
import { validateConfig, validateWritten, type Validation } from '../talos/validate/validate.ts';
import type { RenderInput } from './layers.ts';
import { inOlderFields } from './older-fields.ts';
import { replay, findSourceLayer, type DocumentName, type Replay } from './provenance.ts';
import type { RenderedNode } from './renderer.ts';

type Path = readonly (string | number)[];

export function verifyNode(input: RenderInput, rendered: RenderedNode): readonly Finding[] {
  const { node } = input;
  const verdict = validateWritten(rendered.trees, { talos: node.talos, mode: validationModeFor(node.platform) });
  const places = new SourceLocator(input);
  const toFindings = findingsMaker(input, places);

  return [
    ...toFindings([...verdict.load, ...inOlderFields(verdict.errors, node)], 'error', 'talos-refuses'),
    ...toFindings(
      verdict.warnings.filter(({ isByOlderRules }) => !isByOlderRules),
      'notice',
      'talos-warns',
    ),
    ...toFindings(doubtsIn(verdict, node), 'warning', 'newer-than-ichor'),
    ...findUnfilledPlaceholders(input, rendered, places),
    ...lostSettings(input, rendered, places),
  ];
}

function lostSettings({ node }: RenderInput, { losses = [] }: RenderedNode, places: SourceLocator): readonly Finding[] {
  return losses.map(({ path, message }) => ({
    ...byRule('patch-setting-dropped'),
    node: node.name,
    message: `\`${node.name}\` (Talos ${node.talos}): ${path}: ${message}`,
    where: places.inPatch({ kind: 'v1alpha1' }, path.split('.')),
  }));
}

/** What Ichor's tables object to in a config for a later Talos, whose own validation decides. `input` only has to locate the values. */
export function newerThanIchor(input: RenderInput, config: string): readonly Finding[] {
  const { talos, platform } = input.node;
  const verdict = validateConfig(config, { talos, mode: validationModeFor(platform) });
  return findingsMaker(input, new SourceLocator(input))(doubtsIn(verdict, input.node), 'warning', 'newer-than-ichor');
}

function doubtsIn({ warnings, notices }: Validation, node: NodeSpec): readonly ConfigFinding[] {
  const errors = warnings.filter(({ isByOlderRules }) => isByOlderRules);
  return [...inOlderFields(errors, node), ...notices];
}

function findingsMaker(input: RenderInput, places: SourceLocator) {
  return (findings: readonly ConfigFinding[], severity: Finding['severity'], rule: RuleId): readonly Finding[] =>
    findings.map((finding) => ({
      severity,
      rule,
      node: input.node.name,
      ...messageAndHint(finding, input),
      ...places.of(finding),
      failsCheck: finding.isMistake || undefined,
    }));
}

/** Runs only the placeholder check of `verifyNode`, which is very cheap if there are no placeholders. */
export function unfilledValues(input: RenderInput, rendered: RenderedNode): readonly Finding[] {
  return findUnfilledPlaceholders(input, rendered, new SourceLocator(input));
}

function findUnfilledPlaceholders(
  { cluster, node }: RenderInput,
  rendered: RenderedNode,
  places: SourceLocator,
): readonly Finding[] {
  if (!mayBeUnfilled(rendered.config)) return [];

  const variables = Object.keys(cluster.variables ?? {});
  return rendered.documents.flatMap((document) =>
    findUnfilledValues(document.value, cluster.literal).map((one) =>
      unfilledFinding(one, node.name, places.where(documentNameOf(document), one.path), variables),
    ),
  );
}

/** The validation mode that Talos uses on this platform. Only bare metal requires an install disk. */
export function validationModeFor(platform: string): ValidationMode {
  return platform === 'metal' || platform === 'container' ? platform : 'cloud';
}

const EXTRA_MOUNTS =
  ' No document replaces `extraMounts`: to keep that field, add the patch `{ apiVersion: v1alpha1, kind: KubeletConfig, $patch: delete }`.';

/** The v1alpha1 fields that conflict with a document which the user did not write, since Ichor renders it from this key. */
const KEYS_OF_FIELDS: ReadonlyMap<string, 'nameservers' | 'timeservers'> = new Map([
  ['machine.network.nameservers', 'nameservers'],
  ['machine.time.servers', 'timeservers'],
]);

function messageAndHint(
  { document, path, message, hint, clash }: ConfigFinding,
  { node }: RenderInput,
): Pick<Finding, 'message' | 'hint'> {
  const field = clash?.join('.') ?? '';
  const key = KEYS_OF_FIELDS.get(field);
  if (key !== undefined && node[key].length > 0)
    return {
      message: `\`${node.name}\` (Talos ${node.talos}): \`${key}\` is set in the cluster file, and again as \`${field}\` in a patch`,
      hint: 'This Talos version does not accept both. Remove one of them.',
    };

  const owner = document === undefined || document.kind === 'v1alpha1' ? [] : [document.kind, document.name];
  const subject = [...owner, pathText(path)].filter((part) => part !== '').join(' ');

  return {
    message: `\`${node.name}\` (Talos ${node.talos}): ${subject === '' ? '' : `${subject}: `}${message}`,
    hint,
    ...(clash === undefined
      ? {}
      : {
          hint: `\`ichor config migrate - --to ${node.talos}\` shows the documents that replace an older patch.${document?.kind === 'KubeletConfig' ? EXTRA_MOUNTS : ''}`,
        }),
  };
}

function documentNameOf({ kind, name }: Document): DocumentName {
  return { kind: kind ?? 'v1alpha1', name };
}

/** Finds where a value was set; the layers are replayed only when there is a finding. */
class SourceLocator {
  readonly #input: RenderInput;
  #replay: Replay | undefined;

  constructor(input: RenderInput) {
    this.#input = input;
  }

  of({ document, path, clash }: ConfigFinding): { readonly where?: SourcePosition } {
    if (document === undefined) return {};
    // If a document conflicts with a v1alpha1 field, point at the field: Ichor writes documents, so the field must come from the user.
    const older = clash === undefined ? undefined : this.where({ kind: 'v1alpha1' }, clash);
    if (older !== undefined) return { where: older };
    const where = this.where({ kind: document.kind, name: document.name === '' ? undefined : document.name }, path);
    return where === undefined ? {} : { where };
  }

  /** The source position of the value or, if the value is missing, of its nearest parent that was set. */
  where(document: DocumentName, path: Path): SourcePosition | undefined {
    this.#replay ??= replay(this.#input);
    for (let length = path.length; length >= 0; length -= 1) {
      const setter = findSourceLayer(this.#replay, document, path.slice(0, length));
      if (setter === undefined) continue;
      if (setter.kind === 'patch') return this.inPatch(document, path) ?? setter.origin.where;
      return setter.kind === 'spec' ? setter.origin?.where : undefined;
    }

    return undefined;
  }

  /** Finds the exact line within the patch. */
  inPatch(document: DocumentName, path: Path): SourcePosition | undefined {
    const { documents } = createPatchReader()(this.#input.node);
    const same = documents.filter(({ kind, name }) => kind === document.kind && name === document.name);
    return same
      .toReversed()
      .find(({ value }) => hasPath(value, path))
      ?.place(path);
  }
}

function hasPath(value: unknown, path: Path): boolean {
  const [key, ...rest] = path;
  if (key === undefined) return true;
  if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return false;
  const inner: unknown = Reflect.get(value, key);
  return rest.length === 0 || hasPath(inner, rest);
}
