/** The pages that are one table and its introduction. */
import { ERROR_CODES } from '../../src/base/errors.ts';
import { RECORDS } from '../../src/kubernetes/records.ts';
import { LOCAL_FILES } from '../../src/reference/computer.ts';
import { CONSENTS } from '../../src/reference/consents.ts';
import { RULE_GROUPS, type RuleGroup } from '../../src/reference/rules/rules.ts';
import { TERMS } from '../../src/reference/terms.ts';
import { code, fenced, link, list, page, table } from './markdown.ts';
import { consequenceText, type RuleEntry } from '../../src/reference/rules/rule-entry.ts';

export function indexPage(): string {
  return page(
    'Reference',
    'These pages are generated from the source. `ichor help COMMAND` and `ichor explain TERM` print the same entries.',
    table(
      ['Page', 'Contents'],
      [
        [
          '[The cluster file](cluster-file.md)',
          'every key: type, default, example, and what a change does to a running node',
        ],
        ['[Features and hardware](features-and-hardware.md)', 'the options of each feature, and the hardware profiles'],
        ['[Read-backs](read-backs.md)', 'the live fact that shows each key in effect'],
        ['[Commands](commands.md)', 'every command and flag, and environment variables'],
        ['[Consents](consents.md)', 'what `--confirm` takes'],
        ['[Findings](findings.md)', 'every error, warning and notice, and how to accept a warning'],
        ['[What the doctor knows](doctor.md)', 'faults, their messages and their fixes'],
        ['[Exit codes](exit-codes.md)', 'exit codes and error codes'],
        ['[JSON output](json-output.md)', 'the fields that each command prints'],
        ['[The library](library.md)', 'exports and operations'],
        ['[What Ichor writes](records.md)', 'records in the cluster, and files on your computer'],
        ['[Terms](terms.md)', 'words that are easily mixed up'],
      ],
    ),
    '[Behaviour in detail](behaviour/README.md) covers the special cases that the guides leave out.',
  );
}

export function consentsPage(): string {
  return page(
    'Consents',
    `Ichor needs your consent for anything that loses data or availability. In a terminal it asks, and shows what would be lost.
The plan includes the work that the consents allow, and one question covers them all and approves it. Only a data disk or a volume that is erased has a question of its own.
Without a terminal, the last hint has all the consents that are missing, except a \`skip:\`, which you have to add yourself.
With \`--yes\`, in a script and with a saved plan, it takes consents only from \`--confirm\`. \`--yes\` approves the plan and gives no consent.`,
    fenced('sh', ['ichor apply --yes --confirm reboot:cp-1,erase:w-1/nvme0n1']),
    '`ichor plan` and a refusal print the consents that are missing, and `--dry-run` ends with the whole command, unless that would break a node. In JSON they are in `plan.consents`. A consent that matches nothing in the cluster is a warning, and a value without an action, such as `cp-1`, is refused.',
    table(
      ['`--confirm`', 'Allows'],
      Object.entries(CONSENTS).map(([word, allows]) => [code(word), allows]),
    ),
    'Ichor never asks whether to `skip`, `suspend`, `sync`, `overwrite` or `orphan`, or to lose the kept Secrets. The message about the obstacle shows the consent to pass.',
  );
}

/** The title and introduction of each part of the page. */
const PARTS: Readonly<Record<RuleGroup['about'], readonly [title: string, introduction: string]>> = {
  file: ['Rules about the file', '`ichor check` reports these. You can accept the warnings and notices.'],
  machines: [
    'Rules about machines',
    '`ichor plan` and `ichor check --live` report these, and `ichor check` those that the file alone shows. You can accept the warnings and notices.',
  ],
  run: ['Rules about a run', 'A plan reports these. They describe one run, so you cannot accept them in the file.'],
  secrets: ['Rules about secrets', '`ichor secrets check` reports these.'],
  accept: ['Rules about `accept`', '`ichor check` reports these.'],
};

export function findingsPage(): string {
  return page(
    'Findings',
    `A finding ends with its rule in brackets, such as \`[no-identity]\`. \`ichor explain RULE\` prints its entry.
An **error** stops the command. A **warning** says that the cluster may not work as you intend. A **notice** needs no action now.
The rules below are grouped by severity and consequence. Each entry says what is wrong, and then what to do.`,
    RULE_GROUPS.map(({ title }) => link(title)).join(' · '),
    '## Consequences',
    table(
      ['Consequence', 'What Ichor does'],
      [
        [
          'can break a step',
          'A plan with that step prints the warning. If the failure is [certain](../design/04-errors-and-warnings.md#certain-failures), `apply` and `rebuild` stop before their first change with exit code 4, and `watch --apply` holds the commit.',
        ],
        [
          'printed before a step',
          'It is a notice in `ichor check`. A plan with that step prints it too, and has it as a warning in JSON.',
        ],
        [
          'printed in every plan',
          'It explains why a setting has no effect, so `ichor plan` and `ichor apply` print it even if there is nothing to do.',
        ],
        ['printed in the plan', 'Ichor finds it while it plans, and prints it with that plan.'],
        ['advice', 'The command that checks for it prints it. A plan at most counts it.'],
      ],
    ),
    '## Accept a warning',
    'List a warning that you have decided to live with under `accept`, with the reason. Without `nodes`, the entry covers every node.',
    fenced('yaml', [
      'accept:',
      '  - rule: even-control-planes',
      '    reason: a third control plane arrives next month',
      '  - rule: no-identity',
      '    nodes: [w-1]',
      '    reason: its only NIC is a USB adapter that we swap',
    ]),
    [
      '- An accepted warning stops no run. It is printed only if it predicts a failure in a plan that erases data.',
      '- It does not fail `ichor check --strict`. `ichor check` counts them. In its JSON they are notices, with the reason in `accepted`.',
      '- An error cannot be accepted, even if its rule is listed.',
      '- `ichor check` warns of an entry that no longer applies. For rules about machines, that takes `--live` and an answer from every node.',
      '- `accept+` appends to the entries of a base file.',
    ].join('\n'),
    [...Map.groupBy(RULE_GROUPS, ({ about }) => about)].flatMap(([about, groups]) => {
      const [title, introduction] = PARTS[about];
      return [`## ${title}`, introduction, ...groups.flatMap(ruleSection)];
    }),
  );
}

/** Rules with the same severity and consequence share a list, so that both are stated once. Errors come first. */
function ruleSection({ title, rules }: RuleGroup): readonly string[] {
  const lists = Map.groupBy(Object.entries(rules), ([, entry]) => labelOf(entry));
  const labels = [...lists.keys()].toSorted((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b, 'en'));

  return [
    `### ${title}`,
    ...labels.flatMap((label) => [
      `**${label}**`,
      list((lists.get(label) ?? []).map(([name, [, meaning, remedy]]) => `${code(name)}: ${meaning} ${remedy}`)),
    ]),
  ];
}

function labelOf([severity, , , consequence]: RuleEntry): string {
  const label = severity === 'any' ? 'Any severity' : `${severity.charAt(0).toUpperCase()}${severity.slice(1)}`;
  return consequence === undefined ? label : `${label}: ${consequenceText(consequence)}`;
}

function rankOf(label: string): number {
  return ['Error', 'Any', 'Warning', 'Notice'].findIndex((severity) => label.startsWith(severity));
}

const EXIT_CODES = {
  0: 'Done, or nothing to do.',
  1: 'The input is wrong. After `ichor import`, the file was written, and its `# Fix:` comments say what to correct.',
  2: 'Changes are pending: `plan`, `diff` or `--dry-run` found something to do.',
  3: 'Something failed on a node, or a health check fails.',
  4: 'Refused: a [consent](consents.md) is missing, the plan has an error, or the step would break the cluster.',
  5: 'A node or service is unreachable, or a deadline has passed.',
  130: 'You stopped the run. Run the same command again to continue.',
} satisfies Record<0 | (typeof ERROR_CODES)[keyof typeof ERROR_CODES]['exit'], string>;

export function exitCodesPage(): string {
  return page(
    'Exit codes',
    table(['Exit code', 'Meaning'], Object.entries(EXIT_CODES)),
    '`ichor kubectl` and `ichor talosctl` exit with the code of the program that they run.',
    '## Error codes',
    'These are the values of `error.code` in [JSON output](json-output.md#errors), and of `IchorError.code` in the library.',
    table(
      ['Code', 'Exit code', 'Meaning'],
      Object.entries(ERROR_CODES).map(([name, { exit, meaning }]) => [code(name), String(exit), meaning]),
    ),
  );
}

export function recordsPage(): string {
  return page(
    'What Ichor writes',
    '## In the cluster',
    `Ichor installs no agent. Besides the machine configs, add-ons and Node metadata that the file asks for, it keeps these records, so that any computer can continue a run.
Objects are in \`kube-system\`, and names with \`ichor.dev/\` are annotations or labels. A ConfigMap states its format in the annotation \`ichor.dev/format\`, and has format 1 without it.
Ichor refuses a record of a newer format. Until a rebuild has ended, the configs that it has sent hold the \`ExtensionServiceConfig\` \`ichor-rebuild-v1\`.
Until a restore has ended, the nodes that it has wiped or installed hold one named \`ichor-restore-v1\`, with the backup's name.
A node between two addresses runs one named \`ichor-move-v1\` until its next boot.`,
    table(
      ['Record', 'On', 'Format', 'Holds', 'Removed'],
      Object.values(RECORDS).map(({ name, on, version, holds, removed }) => [
        code(`${name}${name.endsWith('-') ? 'NAME' : ''}`),
        on,
        String(version),
        holds,
        removed,
      ]),
    ),
    '## On this computer',
    `\`STATE\` is \`$XDG_STATE_HOME/ichor\`, by default \`~/.local/state/ichor\`. \`CACHE\` is \`$XDG_CACHE_HOME/ichor\`, by default \`~/.cache/ichor\`.
Files with secrets get mode 0600. Ichor edits the cluster file only in \`add\`, \`discover --write\`, \`import live\` and \`remove --edit\`.`,
    table(
      ['Where', 'Holds', 'If you delete it'],
      Object.entries(LOCAL_FILES).map(([path, cells]) => [path.replaceAll(/[^\s,]*[/.$][^\s,]*/g, code), ...cells]),
    ),
  );
}

export function termsPage(): string {
  return page(
    'Terms',
    'Ichor uses the words of Talos and Kubernetes. These are easily mixed up, or are its own.',
    table(['Term', 'Meaning'], Object.entries(TERMS)),
  );
}
