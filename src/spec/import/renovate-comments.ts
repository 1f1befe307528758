/** Keeps Renovate's pull requests coming after an import, and reports each comment that no longer updates anything. */
import { RENOVATE_COMMENTS, renovateCommentsIn, type RenovateComment } from '../renovate.ts';
import type { ConfigFile } from './machine-configs.ts';
import type { ImportNote } from './note.ts';

const VERSIONS = [
  { key: 'talos', oldKey: /^\W*talos_?version\b/i, dependency: /siderolabs\/(talos|installer)(\s|$)/ },
  {
    key: 'kubernetes',
    oldKey: /^\W*(kubernetes|k8s)_?version\b/i,
    dependency: /(siderolabs\/kubelet|kubernetes\/kubernetes)(\s|$)/,
  },
] as const;

/** This image has no tags from Talos 1.14 on. */
const ENDED_INSTALLER = /siderolabs\/installer(\s|$)/;

/** Gives `talos` and `kubernetes` their comments. One from `sources` is preferred, since the user's regex manager expects its form. */
export function withRenovateComments(draft: string, sources: readonly ConfigFile[]): string {
  const old = sources.flatMap(({ text }) => renovateCommentsIn(text));
  const present = renovateCommentsIn(draft);
  const lines = draft.split('\n');

  for (const { key, oldKey, dependency } of VERSIONS) {
    const at = lines.findIndex((line) => line.startsWith(`${key}: `));
    if (at < 0) continue;

    const kept = present.find(({ targetLine }) => targetLine === at);
    if (kept !== undefined) {
      lines[kept.line] = lines[kept.line]?.replace(kept.text, () => withLiveSource(kept)) ?? '';
      continue;
    }

    const own = old.find(({ target }) => oldKey.test(target)) ?? old.find(({ text }) => dependency.test(text));
    const comment = own === undefined ? RENOVATE_COMMENTS[key] : withLiveSource(own);
    const isBeside = own !== undefined && own.line === own.targetLine;
    lines[at] = isBeside ? `${lines[at]} ${comment}` : `${comment}\n${lines[at]}`;
  }

  return lines.join('\n');
}

function withLiveSource({ text }: RenovateComment): string {
  if (!ENDED_INSTALLER.test(text)) return text;
  return text
    .replace('datasource=docker', 'datasource=github-releases')
    .replaceAll(/[^\s=]*siderolabs\/installer/g, 'siderolabs/talos')
    .replace(/ registryUrl=\S+/, '');
}

const SUBJECT = 'a Renovate comment';

/** Stands for all comments that still work, in a report for a person. */
export const MOVED_COMMENTS_TEXT =
  "Renovate's comments moved with their versions. Add the new file to your regex manager, or run `ichor export renovate`.";

export function isMovedComment({ what, kind }: ImportNote): boolean {
  return what === SUBJECT && kind !== 'lost';
}

/** `written` is the text of all new files. A patch file that the cluster file refers to keeps its comments. */
export function renovateNotes(written: string, sources: readonly ConfigFile[]): readonly ImportNote[] {
  const present = renovateCommentsIn(written);
  const referenced = [...written.matchAll(/"@([^"]+)"/g)].map(([, path]) => `/${path}`);

  return sources
    .filter(({ file }) => !referenced.some((path) => path.endsWith(`/${file.replace(/^(\.\.?\/)+/, '')}`)))
    .flatMap(({ file, text }) =>
      renovateCommentsIn(text).map((comment) => ({
        ...outcomeOf(comment, present),
        place: `${file}:${comment.line + 1}`,
        what: SUBJECT,
      })),
    );
}

function outcomeOf(
  { text, target }: RenovateComment,
  present: readonly RenovateComment[],
): Pick<ImportNote, 'kind' | 'reason'> {
  const advice = 'Check that your regex manager matches the new file, or use `ichor export renovate`';
  if (ENDED_INSTALLER.test(text))
    return {
      kind: 'changed',
      reason: `\`talos\` follows the releases of siderolabs/talos, because the installer image ends before 1.14. ${advice}`,
    };

  const version = /\d+(\.\d+)+/.exec(target)?.[0] ?? target.trim();
  const isKept =
    VERSIONS.some(({ oldKey, dependency }) => oldKey.test(target) || dependency.test(text)) ||
    present.some((other) => other.text === text && other.target.includes(version));

  return isKept
    ? { kind: 'check', reason: `it moved with its version. ${advice}` }
    : {
        kind: 'lost',
        reason: 'Renovate no longer updates this version. If the cluster file has it, put the comment above it',
      };
}
