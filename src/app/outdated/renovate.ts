/** What lets Renovate update a cluster file: its config, the comment for each version, and a check of its pull requests. Pure. */
import { shellWord } from '../../base/shell-word.ts';
import type { Cluster } from '../../spec/model.ts';
import { RENOVATE_COMMENTS } from '../../spec/renovate.ts';
import { componentsOf } from './components.ts';
import type { Feed } from './feeds.ts';
import { isExact } from './updates.ts';
import type { Path } from '../../spec/tree.ts';

const COMMENT = String.raw`# renovate: datasource=(?<datasource>\S+) depName=(?<depName>\S+)(?: registryUrl=(?<registryUrl>\S+))?`;
const VERSION = String.raw`\b(?:talos|kubernetes|version): +["']?(?<currentValue>v?\d[\w.+-]*)`;
const STEPWISE = ['siderolabs/talos', 'ghcr.io/siderolabs/kubelet', '/(^|/)(cilium|longhorn)$/'];

export function renovateConfig(): object {
  return {
    $schema: 'https://docs.renovatebot.com/renovate-schema.json',
    customManagers: [
      {
        description: 'Versions with a comment in the cluster files of Ichor',
        customType: 'regex',
        managerFilePatterns: [String.raw`/\.ya?ml$/`],
        // The comment stands above the version, which may be inside braces, or beside it.
        matchStrings: [
          String.raw`(?:^|\n) *${COMMENT}[^\n]*\n[^#\n]*?${VERSION}`,
          String.raw`${VERSION}[^#\n]*${COMMENT}`,
        ],
        depTypeTemplate: 'ichor',
      },
    ],
    packageRules: [
      { description: 'A cluster file takes no digest in a version', matchDepTypes: ['ichor'], pinDigests: false },
      {
        description: 'A broken release is usually withdrawn or fixed within a week',
        matchDepTypes: ['ichor'],
        minimumReleaseAge: '7 days',
        // Most container registries give no dates, and Renovate would otherwise hold their versions back for ever.
        minimumReleaseAgeBehaviour: 'timestamp-optional',
      },
      {
        description: 'One pull request for each minor, so that one which does not fit yet holds back no other',
        matchDepNames: STEPWISE,
        separateMinorPatch: true,
        separateMultipleMinor: true,
      },
      {
        description: 'A new minor may not be reversible, so a person merges it',
        matchDepNames: STEPWISE,
        matchUpdateTypes: ['major', 'minor'],
        automerge: false,
      },
    ],
  };
}

export interface VersionComment {
  readonly path: Path;
  readonly comment: string;
}

/** The comments for all versions that `ichor outdated --write` could change. */
export function renovateCommentsFor(cluster: Cluster): readonly VersionComment[] {
  return componentsOf(cluster).flatMap(({ path, file = '', feed, unwritable }) =>
    feed !== undefined && unwritable === undefined && isExact(file) ? { path, comment: commentFor(feed) } : [],
  );
}

/** The versions that the file leaves out, so that Renovate cannot see them. */
export function unsetVersions(cluster: Cluster): readonly VersionComment[] {
  return componentsOf(cluster).flatMap(({ path, file, feed, unwritable }) =>
    feed !== undefined && unwritable === undefined && file === undefined ? { path, comment: commentFor(feed) } : [],
  );
}

function commentFor(feed: Feed): string {
  switch (feed.kind) {
    case 'factory':
      return RENOVATE_COMMENTS.talos;
    case 'github':
      return `# renovate: datasource=github-releases depName=${feed.repository}`;
    case 'registry':
      return `# renovate: datasource=docker depName=${feed.image}`;
    case 'helm':
      return `# renovate: datasource=helm depName=${feed.chart} registryUrl=${feed.url.replace(/\/\/[^/]*@/, '//')}`;
  }
}

/** A GitHub Actions workflow. `files` are cluster files, relative to the repository's root. */
export function pullRequestWorkflow(files: readonly string[]): object {
  const steps = files.flatMap((file) => [
    { name: `Check ${asText(file)}`, run: `ichor check --file ${asText(shellWord(file))}` },
    {
      name: `Plan ${asText(file)}`,
      run: `ichor plan --file ${asText(shellWord(file))} --offline --since "origin/$GITHUB_BASE_REF" --output markdown >>"$GITHUB_STEP_SUMMARY" || [ $? -eq 2 ]`,
    },
  ]);
  return {
    name: 'Ichor',
    on: 'pull_request',
    permissions: { contents: 'read' },
    jobs: {
      check: {
        'runs-on': 'ubuntu-24.04',
        'timeout-minutes': 15,
        steps: [
          { uses: 'actions/checkout@v5', with: { 'fetch-depth': 0, 'persist-credentials': false } },
          { uses: 'actions/setup-node@v5', with: { 'node-version': 26 } },
          {
            name: 'Install Ichor',
            env: { ICHOR_PACKAGE: '${{ vars.ICHOR_PACKAGE }}' },
            run: 'npm install --global "${ICHOR_PACKAGE:?set this repository variable to the Git URL or package file of Ichor}"',
          },
          ...steps,
        ],
      },
    },
  };
}

/** GitHub evaluates `${{ … }}` in a step before the shell sees any quotes. This expression gives those three characters back. */
function asText(text: string): string {
  return text.replaceAll('${{', () => "${{ '${{' }}");
}
