/** Builds a repository's folders as Kustomize does, for the objects that concern charts. Each file is parsed once, however often it is used. */
import { IchorError } from '../../base/errors.ts';
import { fieldsOf, isRecord, listField, textField, type Fields } from '../../base/record.ts';
import { folderOf, nameOf, pathIn, resolveInRepository, withDoubts } from './held-chart.ts';
import type { Doubts, GitDocument, GitFiles, UnreadableFile } from './held-chart.ts';
import { withGenerated } from './kustomize-generators.ts';
import type { Patch } from './kustomize-patches.ts';
import { transformed, type Inputs } from './kustomize-transformers.ts';
import { HELM_YAML, KUSTOMIZE_YAML, objectsOfFile, parseText, sketchOf, valuesOfFile } from './parse.ts';
import type { FileObjects, ParsedFile } from './parse.ts';

export interface Built {
  readonly objects: readonly GitDocument[];
  /** Every file that went into the build. */
  readonly files: readonly string[];
}

const NOTHING: Built = { objects: [], files: [] };
const KUSTOMIZATION_NAMES = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];
/** Overlays that each include the one before twice would otherwise never finish. */
const MAX_BUILT = 500_000;
/** Components that each include the next twice add no object, and would never finish either. */
const MAX_STEPS = 20_000;
const MAX_DEPTH = 200;

export class Kustomize {
  /** The mistakes in the files that have been read so far. */
  readonly problems = new Set<UnreadableFile>();
  /** The folders of each cycle that has been met, by the kustomization that closes it. */
  readonly cycles = new Map<string, readonly string[]>();
  readonly #files: GitFiles;
  /** The files and subfolders of each folder. */
  readonly #folders = new Map<string, Set<string>>();
  readonly #kustomizations = new Map<string, GitDocument>();
  readonly #parsedFiles = new Map<string, FileObjects>();
  readonly #parsedPatches = new Map<string, ParsedFile>();
  readonly #built = new Map<string, Built>();
  /** The folders that are being built, so that a cycle ends. */
  readonly #open = new Set<string>();
  /** The number of folders that the outermost open build has entered. */
  #steps = 0;

  constructor(files: GitFiles) {
    this.#files = files;
    for (const file of [...files.keys(), ...(files.unreadable?.keys() ?? []), ...(files.deferred ?? [])])
      for (let path = file; path !== ''; path = folderOf(path))
        this.#folders.set(folderOf(path), (this.#folders.get(folderOf(path)) ?? new Set<string>()).add(path));

    for (const folder of this.#folders.keys()) {
      const file = KUSTOMIZATION_NAMES.map((name) => pathIn(folder, name)).find((path) => this.#isFile(path));
      if (file !== undefined) this.#kustomizations.set(folder, this.#readKustomization(file));
    }
  }

  get files(): GitFiles {
    return this.#files;
  }

  /** By their folders. */
  get kustomizations(): ReadonlyMap<string, GitDocument> {
    return this.#kustomizations;
  }

  isFolder(path: string): boolean {
    return this.#folders.has(path);
  }

  /** The file's objects that concern charts, as they are written. */
  parsed(file: string): FileObjects {
    const parsed = this.#parsedFiles.get(file) ?? objectsOfFile(this.#files, file);
    this.#parsedFiles.set(file, parsed);
    return parsed;
  }

  /** Builds a file or a folder. A folder without a kustomization gives all that is below it, as under Flux. */
  build(path: string): Built {
    const built = this.#built.get(path) ?? (this.#isFile(path) ? this.#buildFile(path) : this.#buildFolder(path));
    this.#built.set(path, built);
    return built;
  }

  /** Builds a folder with more settings, which Flux and Argo CD add to its kustomization. `overlay.file` names them in messages. */
  buildWith(folder: string, overlay: GitDocument): Built {
    const own = this.#kustomizations.get(folder)?.fields ?? {};
    const settings = Object.entries(overlay.fields).map(([key, value]) => {
      const entries = Array.isArray(value)
        ? value.map((one) => (isRecord(one) ? { ...one, owner: overlay.file } : one))
        : [];
      return [key, Array.isArray(value) ? [...listField(own, key), ...entries] : value];
    });

    return settings.length === 0 ? this.build(folder) : this.#buildFolder(folder, Object.fromEntries(settings));
  }

  /** Builds every kustomization and small file that no kustomization includes. Each object names its outermost overlay. */
  outermost(): readonly GitDocument[] {
    const included = new Set<string>();
    for (const [folder, { file }] of this.#kustomizations)
      for (const used of this.build(folder).files) if (used !== file) included.add(used);
    const overlays = [...this.#kustomizations].filter(([, { file }]) => !included.has(file));
    const others = [...this.#folders.values()]
      .flatMap((entries) => [...entries])
      .filter((path) => this.#files.deferred?.has(path) !== true)
      .filter((path) => this.#isFile(path) && !included.has(path) && !this.#isKustomization(path));

    return [
      ...overlays.flatMap(([folder, { file }]) => this.build(folder).objects.map((one) => ({ ...one, through: file }))),
      ...others.flatMap((file) => this.build(file).objects),
    ];
  }

  #isFile(path: string): boolean {
    return this.#files.has(path) || this.#files.unreadable?.has(path) === true;
  }

  #isKustomization(file: string): boolean {
    return this.#kustomizations.get(folderOf(file))?.file === file;
  }

  /** One that cannot be parsed includes every path that its text names, or else its folder. Those objects then name the mistake. */
  #readKustomization(file: string): GitDocument {
    const { values, unreadable } = valuesOfFile(this.#files, file) ?? { values: {} };
    if (unreadable === undefined) return { file, fields: values };

    for (const problem of unreadable) this.problems.add(problem);
    const beside = [...(this.#folders.get(folderOf(file)) ?? [])].map((path) => `/${path}`);
    const words = sketchOf(this.#files, file)
      ?.replaceAll(/#.*/g, '')
      .match(/[\w.][\w./-]*/g);

    return { file, fields: { resources: [...new Set(words ?? beside)] }, unreadable };
  }

  #buildFile(file: string): Built {
    if (this.#isKustomization(file)) return NOTHING;
    const { objects, problems } = this.parsed(file);
    for (const problem of problems) this.problems.add(problem);
    return { objects, files: [file] };
  }

  /** `base` is what a component is applied to. */
  #buildFolder(folder: string, settings: Fields = {}, base: Built = NOTHING): Built {
    if (this.#open.has(folder)) {
      this.#noteCycle(folder);
      return base;
    }

    this.#enter(folder);
    try {
      const written = this.#kustomizations.get(folder);
      const paths =
        written === undefined
          ? [...(this.#folders.get(folder) ?? [])].filter((path) => this.isFolder(path) || /\.ya?ml$/.test(path))
          : ['resources', 'bases'].flatMap((key) => pathsIn(folder, listField(written.fields, key)));
      const parts = [base, ...paths.map((path) => this.build(path))];
      const kustomization = {
        ...written,
        file: written?.file ?? pathIn(folder, 'kustomization.yaml'),
        fields: { ...written?.fields, ...settings },
      };
      const objects = [...new Set(parts.flatMap((part) => part.objects))];
      const files = [...new Set(parts.flatMap((part) => part.files))];
      if (objects.length > MAX_BUILT)
        throw new IchorError('invalid-input', `${kustomization.file} builds more than ${MAX_BUILT} objects`, {
          hint: 'Look for overlays that include a base several times.',
        });

      return this.#apply(kustomization, { objects, files: written === undefined ? files : [written.file, ...files] });
    } finally {
      this.#open.delete(folder);
    }
  }

  #noteCycle(folder: string): void {
    const open = [...this.#open];
    const cycle = open.slice(open.indexOf(folder));
    const written = cycle.flatMap((one) => this.#kustomizations.get(one) ?? []);
    // The resources of an unreadable kustomization are only guessed.
    const last = written.some(({ unreadable }) => unreadable) ? undefined : written.at(-1);
    if (last !== undefined) this.cycles.set(last.file, [...cycle, folder]);
  }

  #enter(folder: string): void {
    this.#steps = this.#open.size === 0 ? 1 : this.#steps + 1;
    if (this.#steps > MAX_STEPS || this.#open.size >= MAX_DEPTH) {
      const [outermost] = this.#open;
      const limit =
        this.#steps > MAX_STEPS ? `${MAX_STEPS} overlays and components` : `${MAX_DEPTH} levels of overlays`;
      throw new IchorError('invalid-input', `the directory ${outermost || '.'} includes more than ${limit}`, {
        hint: 'Use fewer levels, and include each component once.',
      });
    }

    this.#open.add(folder);
  }

  #apply(kustomization: GitDocument, resources: Built): Built {
    const { file, fields, unreadable } = kustomization;
    const objects = withGenerated(resources.objects, kustomization, this.#files);
    const inputFiles = objects.flatMap((one) => Object.values(one.dataFiles ?? {}));
    let built: Built = { objects, files: resources.files };

    for (const component of listField(fields, 'components').map(String)) {
      const [folder] = pathsIn(folderOf(file), [component]);
      const missing = { unknown: [`the component ${component.replace(/\/\/[^/]*@/, '//')}`] };
      built =
        folder !== undefined && this.#kustomizations.has(folder)
          ? this.#buildFolder(folder, {}, built)
          : { ...built, objects: built.objects.map((one) => withDoubts(one, missing)) };
    }

    const changed = transformed(built.objects, kustomization, this.#inputsOf(file, inputFiles));
    return {
      objects: unreadable === undefined ? changed : changed.map((one) => withDoubts(one, { unreadable })),
      files: [...built.files, ...inputFiles],
    };
  }

  /** Adds the files that it reads to `used`. */
  #inputsOf(owner: string, used: string[]): Inputs {
    const read = (path: string): Pick<Patch, 'changes' | 'unknown' | 'unreadable'> => {
      const [file = path] = pathsIn(folderOf(owner), [path]);
      used.push(file);
      if (!this.#isFile(file)) return { changes: [], unknown: [`the file ${file}`] };

      const { values, problem: mistake } = this.#parsePatch(file, sketchOf(this.#files, file) ?? '');
      const problem = this.#files.unreadable?.get(file)?.problem ?? mistake;
      if (problem === undefined) return { changes: values };

      this.problems.add(problem);
      // A patch that does not show whom it is for may be for any object.
      const { objects } = objectsOfFile(this.#files, file);
      const showsNames = objects.every((one) => nameOf(one).name !== '');

      return { changes: showsNames ? objects.map(({ fields }) => fields) : [], unreadable: [problem] };
    };
    return {
      patch: (given) => {
        const entry = isRecord(given) ? given : { [/[\n{]/.test(String(given)) ? 'patch' : 'path']: given };
        const path = textField(entry, 'path');
        const lister = textField(entry, 'owner') ?? owner;
        if (path !== undefined) return { owner: lister, entry, ...read(path) };

        const { values, problem } = this.#parsePatch('', textField(entry, 'patch') ?? '');
        const doubts: Doubts = problem === undefined ? {} : { unknown: [`the result of a patch in ${lister}`] };
        return { owner: lister, entry, changes: values, ...doubts };
      },
      maps: (path) => {
        const { changes, ...doubts } = read(path);
        return { maps: changes.flat().map(fieldsOf), ...doubts };
      },
    };
  }

  /** Many Kustomizations have the same patch. */
  #parsePatch(file: string, text: string): ParsedFile {
    const key = `${file}\n${text}`;
    let parsed = this.#parsedPatches.get(key);
    if (parsed !== undefined) return parsed;

    parsed = parseText(file, text, KUSTOMIZE_YAML);
    // Kustomize reads JSON operations with Helm's parser.
    if (parsed.values.some(Array.isArray)) parsed = parseText(file, text, HELM_YAML);
    parsed = { ...parsed, values: parsed.values.filter((value) => value !== null && value !== undefined) };
    this.#parsedPatches.set(key, parsed);

    return parsed;
  }
}

/** Leaves out remote bases, which Ichor does not fetch. */
function pathsIn(folder: string, entries: readonly unknown[]): readonly string[] {
  return entries.map(String).flatMap((path) => (path.includes('://') ? [] : (resolveInRepository(folder, path) ?? [])));
}
