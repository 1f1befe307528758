/** Reads and checks the options of the feature `volume-backup`. */
import { isCronSchedule } from './cron-schedule.ts';
import { byRule } from '../../reference/rules/rules.ts';
import type { FeatureOptions, FeatureRemark } from './feature.ts';
import { mapOption, textOption, textsOption } from './options.ts';

const NIGHTLY = '0 3 * * *';
const DEFAULT_RETENTION = { daily: 7, weekly: 4, monthly: 6 };
const PERIODS = ['hourly', 'daily', 'weekly', 'monthly', 'yearly'];
/** The PVCs with which `apply` tests a provisioner. */
const TEST_CLAIMS = 'kube-system/ichor-test-*';

const NAMED_SCHEDULES: Readonly<Record<string, string>> = {
  '@hourly': '0 * * * *',
  '@daily': '0 0 * * *',
  '@midnight': '0 0 * * *',
  '@weekly': '0 0 * * 0',
  '@monthly': '0 0 1 * *',
};

export function scheduleOf(options: FeatureOptions): string {
  return textOption(options, 'schedule') ?? NIGHTLY;
}

/** The schedule as five fields, also if it is given by a name such as `@daily`. */
export function cronFieldsOf(options: FeatureOptions): string {
  const schedule = scheduleOf(options);
  return NAMED_SCHEDULES[schedule] ?? schedule;
}

/** The flags of `restic forget`. All nodes share one repository, so each period gets the largest count that any node asks for. */
export function retentionFlags(ofNodes: readonly FeatureOptions[]): string {
  const retentions = ofNodes.map((options): FeatureOptions =>
    options['retention'] === undefined ? DEFAULT_RETENTION : mapOption(options, 'retention'),
  );

  return PERIODS.flatMap((period) => {
    const count = Math.max(...retentions.map((retention) => Number(retention[period] ?? 0)));
    return count > 0 ? `--keep-${period} ${count}` : [];
  }).join(' ');
}

/** Shell patterns for NAMESPACE/NAME. */
export function excludedPatterns(options: FeatureOptions): readonly string[] {
  return [TEST_CLAIMS, ...textsOption(options, 'exclude').map((entry) => (entry.includes('/') ? entry : `${entry}/*`))];
}

/** `claim` is NAMESPACE/NAME. */
export function isExcludedClaim(options: FeatureOptions, claim: string): boolean {
  return excludedPatterns(options).some((pattern) =>
    new RegExp(`^${pattern.replaceAll(/[^\w*/-]/g, String.raw`\$&`).replaceAll('*', '.*')}$`).test(claim),
  );
}

export function lintVolumeBackupOptions(options: FeatureOptions): readonly FeatureRemark[] {
  const retention = Object.entries(mapOption(options, 'retention'));
  const wrongPeriod = retention.find(([period, count]) => !PERIODS.includes(period) || !isCount(count));
  const wrongClaim = textsOption(options, 'exclude').find((entry) => !/^[a-z0-9*-]+(\/[a-z0-9.*-]+)?$/.test(entry));
  const error = byRule('feature-option-value');

  return [
    !isCronSchedule(cronFieldsOf(options)) && {
      ...error,
      option: 'schedule',
      message: '`schedule` is not a cron schedule',
      hint: 'Write five fields in quotes, such as "0 3 * * *" for 03:00 UTC.',
    },
    (wrongPeriod !== undefined || (options['retention'] !== undefined && retention.length === 0)) && {
      ...error,
      option: 'retention',
      message: `\`retention\` needs a whole number above 0 for one or more of ${PERIODS.join(', ')}`,
      hint: 'Write `retention: { daily: 7, weekly: 4, monthly: 6 }`, and adjust the numbers.',
    },
    wrongClaim !== undefined && {
      ...error,
      option: 'exclude',
      message: `\`exclude\` has \`${wrongClaim}\`, which is neither a PVC nor a namespace`,
      hint: 'Write NAMESPACE/NAME or NAMESPACE. A * stands for any text.',
    },
  ].filter((remark) => remark !== false);
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value > 0;
}
