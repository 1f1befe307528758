/** Resolves the schematics of imported installers from the project or the nodes, falling back to the Image Factory. */
import { IchorError } from '../../base/errors.ts';
import { parseInstallerImage } from '../../images/urls.ts';
import type { ImportNote } from '../../spec/import/note.ts';
import { parseSchematic, schematicId, VANILLA_SCHEMATIC_ID, type Schematic } from '../../talos/schematic/schematic.ts';
import type { ConfigDifference } from '../../spec/import/differences.ts';

/** The text of a schematic, or undefined when that factory does not know the id. `factory` is `https://HOST`. */
export type ReadSchematic = (factory: string, id: string) => Promise<string | undefined>;

export interface FoundSchematics {
  /** Keyed by schematic id. */
  readonly schematics: ReadonlyMap<string, Schematic>;
  readonly notes: readonly ImportNote[];
}

export interface SchematicSources {
  /** Candidate schematic texts. They are matched to ids by hash. */
  readonly texts: readonly string[];
  /** If undefined, no factory is queried. */
  readonly read: ReadSchematic | undefined;
}

export async function findSchematics(
  installers: readonly string[],
  { texts, read }: SchematicSources,
): Promise<FoundSchematics> {
  const schematics = new Map<string, Schematic>([[VANILLA_SCHEMATIC_ID, {}], ...texts.flatMap(schematicEntries)]);
  const factories = new Map(
    installers
      .map(parseInstallerImage)
      .flatMap((image) => (image.kind === 'factory' ? [[image.schematicId, `https://${image.host}`] as const] : [])),
  );
  const notes = await Promise.all(
    [...factories]
      .filter(([id]) => !schematics.has(id))
      .map(async ([id, factory]): Promise<readonly ImportNote[]> => {
        const answer = await querySchematic(read, factory, id);
        const found = 'text' in answer ? schematicEntries(answer.text).find(([own]) => own === id) : undefined;
        if (found !== undefined) schematics.set(...found);
        const why = 'why' in answer ? answer.why : `${factory} returned content that does not match the id`;
        const reason = `its extensions are not known (${why}). Replace \`schematic\` with \`extensions\` before you add an extension, or use \`ichor import cluster\``;
        return found === undefined ? [{ kind: 'check', place: 'image.schematic', what: id.slice(0, 12), reason }] : [];
      }),
  );

  return { schematics, notes: notes.flat() };
}

async function querySchematic(
  read: ReadSchematic | undefined,
  factory: string,
  id: string,
): Promise<{ readonly text: string } | { readonly why: string }> {
  if (read === undefined) return { why: 'no Image Factory was queried' };
  try {
    const text = await read(factory, id);
    return text === undefined ? { why: `${factory} does not know this schematic` } : { text };
  } catch (reason) {
    if (reason instanceof IchorError) return { why: reason.message };
    throw reason;
  }
}

/** Returns the schematic under its current and its older id. Empty if the text is not a schematic. */
export function schematicEntries(text: string): readonly (readonly [string, Schematic])[] {
  try {
    const schematic = parseSchematic(text);
    const { id, idOlder = id } = schematicId(text);
    return [
      [id, schematic],
      [idOlder, schematic],
    ];
  } catch (reason) {
    if (reason instanceof IchorError) return [];
    throw reason;
  }
}

/** Marks a new installer as equivalent if only the order of its extensions differs. `hardware` sorts them, which changes the schematic id. */
export function withReorderedExtensions(
  differences: readonly ConfigDifference[],
  schematics: FoundSchematics['schematics'],
): readonly ConfigDifference[] {
  return differences.map((difference) => {
    const { was = '', is = '', isSameMeaning } = difference;
    const [id = ''] = /\b[0-9a-f]{64}\b/.exec(was) ?? [];
    const schematic = schematics.get(id);
    if (isSameMeaning || schematic === undefined) return difference;

    const officialExtensions = schematic.customization?.systemExtensions?.officialExtensions?.toSorted();
    const customization = { ...schematic.customization, systemExtensions: { officialExtensions } };
    const sorted = was.replace(id, schematicId(JSON.stringify({ ...schematic, customization })).id);
    if (sorted.replace('/installer', '/metal-installer') !== is) return difference;

    return { ...difference, isSameMeaning: true, reason: 'the same extensions in another order; no node is upgraded' };
  });
}
