/** Reads a talhelper project's variables from `talenv` files and the environment, and tracks which are secret or unset. */
import { IchorError } from '../../../base/errors.ts';
import type { ImportNote } from '../note.ts';
import type { SecretVariable } from '../secret-variables.ts';
import { patchWithReferences } from './encrypted-patch.ts';
import type { ProjectFile, ProjectSource } from './project.ts';
import { parseVariables, substitute } from './substitute.ts';

const ENV_FILES = ['talenv.yaml', 'talenv.sops.yaml', 'talenv.yml', 'talenv.sops.yml'];

export class ProjectVariables {
  readonly #notes: ImportNote[];
  readonly #values = new Map<string, string>();
  /** Maps each secret variable to its encrypted file. */
  readonly #fileBySecretName = new Map<string, string>();
  /** Variables from the process environment, which must never be written to a file. */
  readonly #environmentNames = new Set<string>();
  readonly #used = new Set<string>();
  /** Variables created for the values in encrypted patches. */
  readonly #patchVariables = new Map<string, SecretVariable>();
  /** Maps each unset variable to the location that uses it. */
  readonly #unsetVariables = new Map<string, string>();
  /** Files that cannot be decrypted with the available keys. */
  readonly #undecryptableFiles: string[] = [];

  /** The texts of encrypted files that the project includes whole. */
  readonly decryptedTexts: string[] = [];

  private constructor(notes: ImportNote[]) {
    this.#notes = notes;
  }

  static async read(source: ProjectSource, notes: ImportNote[]): Promise<ProjectVariables> {
    const variables = new ProjectVariables(notes);
    for (const [name, value] of Object.entries(source.env)) {
      if (value === undefined) continue;
      variables.#values.set(name, value);
      variables.#environmentNames.add(name);
    }

    for (const file of source.envFiles ?? ENV_FILES) {
      const found = await source.read(file, true);
      for (const [name, value] of parseVariables(found?.text ?? '')) {
        if (found?.isSecret === true) variables.#fileBySecretName.set(name, file);
        if (found?.lockedBy !== undefined) continue;
        variables.#values.set(name, value);
        variables.#environmentNames.delete(name);
      }

      if (found?.lockedBy !== undefined) variables.#noteLocked(file);
    }

    return variables;
  }

  /** Substitutes the variables in a text. */
  filled(text: string, place: string): string {
    const result = substitute(text, this.#values);
    for (const name of result.missing) this.#unsetVariables.set(name, place);
    for (const name of result.used) this.#used.add(name);
    for (const name of result.used)
      if (this.#fileBySecretName.has(name)) this.noteSecret(place, `variable ${name}`, name);
    return result.text;
  }

  /** Substitutes variables from plaintext files, and leaves the rest as `${NAME}`. Returns undefined if no variable would remain. */
  referring(text: string): string | undefined {
    const isOpen = (name: string): boolean =>
      this.#values.has(name) && !this.#fileBySecretName.has(name) && !this.#environmentNames.has(name);
    const { text: result, used, missing } = substitute(text, this.#values, { has: (name) => !isOpen(name) });
    return [...used, ...missing].every(isOpen) ? undefined : result;
  }

  values(): ReadonlyMap<string, string> {
    return this.#values;
  }

  /** Variables from plaintext files. Their names are reused if a value turns out to be a secret. */
  plaintextVariables(): readonly SecretVariable[] {
    return [...this.#values].flatMap(([name, value]) =>
      this.#fileBySecretName.has(name) || this.#environmentNames.has(name) ? [] : [{ name, value }],
    );
  }

  /** The variables from encrypted files, plus the environment variables that the project uses. */
  secrets(): readonly SecretVariable[] {
    const ofFiles = [...this.#fileBySecretName].map(([name, file]) => {
      const value = this.#values.get(name);
      return { name, file, value };
    });
    const ofEnvironment = [...this.#environmentNames]
      .filter((name) => this.#used.has(name) && !this.#fileBySecretName.has(name))
      .map((name) => ({ name, value: this.#values.get(name) ?? '' }));

    // talhelper requires these variables, so they must be set in the environment when it runs.
    const unset = [...this.#unsetVariables.keys()]
      .filter((name) => !this.#fileBySecretName.has(name))
      .map((name) => ({ name }));
    return [...ofFiles, ...ofEnvironment, ...unset, ...this.#patchVariables.values()];
  }

  /** Returns the patch with its encrypted values replaced by references, or undefined if that is impossible. */
  referringToFile(file: string, { text, encrypted = '' }: ProjectFile): string | undefined {
    const known = [...this.#patchVariables.values()].filter((variable) => variable.file === file);
    // Reuse a file's variables if several nodes refer to the same file.
    const isTaken = (name: string): boolean =>
      this.#values.has(name) || (this.#patchVariables.has(name) && !known.some((variable) => variable.name === name));
    const patch = patchWithReferences({ file, text, encrypted }, isTaken);
    for (const variable of patch?.variables ?? []) this.#patchVariables.set(variable.name, variable);

    return patch?.text;
  }

  /** One error that lists all unset variables, or undefined if there are none. */
  unfilled(): IchorError | undefined {
    if (this.#unsetVariables.size === 0) return undefined;

    const names = [...this.#unsetVariables].map(([name, place]) => `${name} (${place})`).join(', ');
    const [locked] = this.#undecryptableFiles;

    return new IchorError('invalid-input', `these variables have no value: ${names}`, {
      hint:
        locked === undefined
          ? 'talhelper takes them from talenv.yaml or the environment; set them there, then import again.'
          : `${locked} is encrypted, and no available key decrypts it: provide its key, set the variables in the environment, or pass them with --env-file.`,
    });
  }

  noteUnfilled(): void {
    for (const [name, place] of this.#unsetVariables)
      if (!this.#fileBySecretName.has(name))
        this.#notes.push({
          kind: 'check',
          place,
          what: `\${${name}}`,
          reason: 'the variable is not set; if a patch uses it, set it in the environment when Ichor runs',
        });
  }

  noteSecret(place: string, what: string, variable?: string): void {
    const note: ImportNote = {
      kind: 'secret',
      place,
      what,
      variable,
      reason:
        'the value comes from an encrypted file and cannot be referenced, so it is written to the cluster file in the clear',
    };
    if (!this.#notes.some((other) => other.place === place && other.what === what)) this.#notes.push(note);
  }

  #noteLocked(file: string): void {
    this.#undecryptableFiles.push(file);
    this.#notes.push({
      kind: 'check',
      place: file,
      what: 'its variables',
      reason: 'it is encrypted and no available key decrypts it: the variables in use were taken from the environment',
    });
  }
}
