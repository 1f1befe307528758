import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { IchorError } from '../../base/errors.ts';
import { wallClock } from '../../base/system.ts';
import { releaseWithTables } from '../../catalog/versions.ts';
import { layerText } from '../../render/annotate.ts';
import { explainPath, type DocumentName, type PathExplanation } from '../../render/provenance.ts';
import { generateBundle } from '../../secrets/bundle.ts';
import { secretValuesOf } from '../../secrets/redact.ts';
import { fieldFacts, type FieldFacts } from '../../talos/documents/explain.ts';
import type { IchorContext } from '../context.ts';
import { defaultFile } from '../../app/project/default-file.ts';
import { requireCluster } from '../cluster-file.ts';
import { sampleFeatures } from '../../app/project/features.ts';
import { renderInput } from '../../observe/machine-config/render-nodes.ts';
import { webFetch } from '../../app/environment/environment.ts';
import { explainTerm } from '../cluster/explain-term.ts';
import { stdoutColours, jsonValue, printProse, printJson } from '../output.ts';
import type { Colours } from '../terminal/colours.ts';
import type { ExplainFlags } from './explain.ts';
import { explainLive } from './explain-live.run.ts';
import { shellWord } from '../../base/shell-word.ts';
import { loadFile, selectNodes } from '../../app/project/cluster-file.ts';

/** The version to use if neither the cluster file nor --talos gives one. */
const DEFAULT_TALOS = 'v1.13.9';

export async function runExplain(this: IchorContext, flags: ExplainFlags, term: string, path?: string): Promise<void> {
  if (flags.live) return explainLive(this, flags, term);
  if (path !== undefined) return explainValue(this, flags, { name: term, path });

  const hasFile = flags.file !== undefined || existsSync(resolve(this.cwd, defaultFile(this.cwd)));
  const cluster = hasFile ? (await loadFile(this, flags.file)).cluster : undefined;
  const answers = await explainTerm(term, {
    talos: flags.talos ?? cluster?.talos ?? DEFAULT_TALOS,
    cluster,
    factory: flags.factory,
    fetch: webFetch(this),
    signal: this.signal,
  });
  if (answers.length === 0) {
    const nodes = cluster?.nodes.map(({ name }) => name) ?? [];
    throw new IchorError('not-found', `Ichor does not know ${JSON.stringify(term)}`, {
      hint: nodes.includes(term)
        ? `It is a node: \`ichor explain ${shellWord(term)} PATH\` shows where a value of its config comes from.`
        : '`ichor explain LIST` lists the known terms. LIST is keys, rules, consents, features, hardware, extensions, arguments or documents.',
    });
  }

  if (flags.output === 'json') return printJson(this, { term, answers });

  const colours = stdoutColours(this);
  printProse(
    this,
    answers
      .map(({ kind, title, lines, source }) =>
        [
          colours.bold(`${title} (${kind})`),
          ...lines.map((line) => `  ${line}`),
          ...(source === undefined ? [] : [colours.dim(`  ${source}`)]),
        ].join('\n'),
      )
      .join('\n\n'),
  );
}

/** Traces the origin of a config value. Renders with generated secrets, and redacts them. */
async function explainValue(
  context: IchorContext,
  flags: ExplainFlags,
  { name, path }: { readonly name: string; readonly path: string },
): Promise<void> {
  const cluster = await requireCluster(context, flags.file);
  const [node] = selectNodes(cluster, [name]);
  if (node === undefined) return;

  const bundle = await generateBundle({
    talos: node.talos,
    now: wallClock.date(),
    random: context.random,
    serviceAccountKey: 'ecdsa-p256',
  });
  const { features } = sampleFeatures(context, cluster);
  const explained = explainPath(renderInput(cluster, node, { bundle, features }), path);
  const facts = fieldFacts(explained.document.kind, explained.path, releaseWithTables(node.talos).minor);
  const { redactor } = context;
  redactor.add(secretValuesOf(bundle));
  const trace = explained.trace.map(({ layer, value }) => ({
    layer,
    text: layerText(layer),
    value: value === undefined ? undefined : redactor.redact(JSON.stringify(value, jsonValue)),
  }));
  if (flags.output === 'json') {
    printJson(context, { node: name, document: explained.document, path: explained.path, field: facts, trace });
    return;
  }

  printProse(context, renderTrace(explained, { trace, facts, colours: stdoutColours(context) }));
}

interface TraceView {
  readonly trace: readonly { readonly text: string; readonly value: string | undefined }[];
  readonly facts: FieldFacts | undefined;
  readonly colours: Colours;
}

function renderTrace({ document, path }: PathExplanation, { trace, facts, colours }: TraceView): string {
  const last = trace.at(-1);
  const lines = [colours.bold(`${documentText(document)} ${pathText(path)}`)];
  lines.push(`  value: ${truncateValue(last?.value) ?? '(none)'}`);
  lines.push(`  set by: ${last?.text ?? 'nobody'}`);
  for (const { text, value } of trace.slice(0, -1).toReversed())
    lines.push(`  before that: ${truncateValue(value) ?? '(removed)'}, by ${text}`);

  if (facts !== undefined) {
    const values = facts.values.length === 0 ? '' : `: ${facts.values.join(', ')}`;
    lines.push(
      `  field: ${facts.type}${values}; a patch ${MERGE_WORDS[facts.merge]}; in Talos ${facts.since}${facts.since === '1.11' ? ' or before' : ''} and later`,
    );
    if (facts.keys.length > 0) lines.push(`  keys: ${facts.keys.join(', ')}`);
  }

  return lines.join('\n');
}

const MAX_VALUE_LENGTH = 240;

/** Truncates long values such as certificates, which would fill the screen once per layer. */
function truncateValue(value: string | undefined): string | undefined {
  if (value === undefined || value.length <= MAX_VALUE_LENGTH) return value;
  return `${value.slice(0, MAX_VALUE_LENGTH - 40)}… (${value.length} characters, all shown by --output json)`;
}

const MERGE_WORDS = {
  replace: 'replaces it',
  append: 'appends to it',
  'by key': 'merges its entries by their key',
  'own rule': 'merges it by a special rule',
  'field by field': 'merges it field by field',
} as const;

function documentText({ kind, name }: DocumentName): string {
  return name === undefined ? kind : `${kind}/${name}`;
}

function pathText(path: readonly (string | number)[]): string {
  return path.map((key, index) => (typeof key === 'number' ? `[${key}]` : index === 0 ? key : `.${key}`)).join('');
}
