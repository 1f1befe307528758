/** Preserves `${NAME}` placeholders that talhelper does not expand, because they are escaped or their manifest sets `skipEnvsubst`. */
import type { SecretsBundle } from '../../../talos/secrets-bundle.ts';
import type { SpecDraft } from '../draft.ts';
import { withLiterals } from '../literals.ts';
import { renderAsTalhelper } from './made.ts';
import type { Project } from './project.ts';

/** Does nothing while any variable is unset, because a placeholder might then be unintended. */
export function withSentLiterals(draft: SpecDraft, project: Project, bundle: SecretsBundle): SpecDraft {
  const patches = [draft.patches, ...draft.nodes.flatMap((node) => [node.sharedPatches, node.patches])].flat();
  if (project.unfilled !== undefined || !patches.some(({ text }) => text.includes('${'))) return draft;

  const documents = project.nodes.flatMap((node) => renderAsTalhelper(project, node, bundle));
  return withLiterals(
    draft,
    documents,
    [...project.variables.secret, ...project.variables.nonSecret].map(({ name }) => name),
  );
}
