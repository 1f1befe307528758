/**
 * Arguments that keep etcd from starting: unknown or conflicting flags (etcd `server/embed/config.go`), and flags that Talos reserves
 * (`system/services/etcd.go`).
 */
import { etcdFlags } from './etcd-flags.ts';
import { imageVersion } from './kubernetes-upgrade.ts';
import { nearest } from './nearest.ts';
import { isAtLeastMinor, minorOf } from './version.ts';
import { RELEASES, isBeyondTables } from './versions.ts';

export interface EtcdSettings {
  /** The names of etcd's extra arguments, without leading dashes. */
  readonly args: readonly string[];
  /** The etcd image, if the config overrides it. */
  readonly image?: string;
}

export interface EtcdProblem {
  /** The argument at fault. Absent if the etcd image is at fault. */
  readonly argument?: string;
  /** Completes the sentence "etcd does not start with …". */
  readonly text: string;
  readonly hint: string;
  readonly isCertain: boolean;
}

/** The etcd version that the node runs. Undefined if the tag of a custom image is not a version. */
export function etcdVersion(talos: string, image?: string): string | undefined {
  if (image !== undefined) return imageVersion(image);
  return RELEASES.findLast(({ minor }) => isAtLeastMinor(talos, minor))?.etcd;
}

/** Explains a value that etcd's flag parser or its own validation refuses. */
export function etcdValueProblem(argument: string, values: Readonly<Record<string, string>>): string | undefined {
  const value = values[argument] ?? '';
  if (
    /^(heartbeat-interval|election-timeout|snapshot-count|quota-backend-bytes|max-(request-bytes|txn-ops|wals))$/.test(
      argument,
    ) &&
    !/^[-+]?(\d[\d_]*|0x[\da-f]+)$/i.test(value)
  )
    return `${value} is not a whole number without a unit`;

  if (
    argument.endsWith('-urls') &&
    value !== '' &&
    !value.split(',').every((url) => /^\s*(https?:\/\/[^/]*:\d+\s*$|unixs?:)/.test(url))
  )
    return `${value} is not of the form http://ADDRESS:PORT`;

  const heartbeat = Number(values['heartbeat-interval'] ?? 100);
  const election = Number(values['election-timeout'] ?? 1000);
  const isTiming = argument === ('election-timeout' in values ? 'election-timeout' : 'heartbeat-interval');

  return isTiming && (election < 5 * heartbeat || election > 50_000)
    ? `the election timeout (${election} ms) must be between five heartbeat intervals (${5 * heartbeat} ms) and 50000 ms`
    : undefined;
}

export function etcdProblems({ args, image }: EtcdSettings, talos: string): readonly EtcdProblem[] {
  const etcd = etcdVersion(talos, image);
  const argumentProblems = args.flatMap((argument) => {
    const problem =
      removedFlagReason(argument, etcd) ??
      conflictingFlagReason(argument, talos, etcd) ??
      reservedByTalos(argument, talos) ??
      unknownFlagReason(argument, etcd, image === undefined && !isBeyondTables(talos));
    if (problem === undefined) return [];

    const { why, hint = 'Remove the argument.', isCertain = true } = problem;
    return { argument, text: `the argument \`${argument}\`: ${why}`, hint, isCertain };
  });

  return [...(image === undefined || etcd === undefined ? [] : imageProblems(etcd, talos)), ...argumentProblems];
}

/** Talos 1.13 and earlier start etcd with `--experimental-…` flags, which etcd 3.7 lacks. The flags of later Talos versions need etcd 3.6. */
function imageProblems(etcd: string, talos: string): readonly EtcdProblem[] {
  const fits = isAtLeastMinor(talos, '1.14') ? isAtLeastMinor(etcd, '3.6') : !isAtLeastMinor(etcd, '3.7');
  if (fits) return [];
  const text = `the image of etcd ${minorOf(etcd)}: Talos ${minorOf(talos)} passes arguments that this etcd does not support`;
  return [
    { text, hint: 'Remove `cluster.etcd.image`. etcd must be upgraded one minor version at a time.', isCertain: true },
  ];
}

interface Reason {
  readonly why: string;
  readonly hint?: string;
  readonly isCertain?: boolean;
}

const REMOVED_IN_3_6 = /^(enable-v2|experimental-enable-v2v3|proxy(-.*)?)$/;
const REMOVED_IN_3_7 = /^(discovery(-proxy)?|experimental-.*)$/;
/** Flags that became feature gates, or whose replacement Talos sets itself. */
const WITHOUT_SUCCESSOR =
  /^experimental-(initial-corrupt-check|compact-hash-check-enabled|watch-progress-notify-interval|enable-lease-checkpoint(-persist)?|stop-grpc-service-on-defrag|txn-mode-write-with-shared-buffer)$/;

function removedFlagReason(argument: string, etcd: string | undefined): Reason | undefined {
  if (argument.startsWith('-')) return { why: 'Talos adds the dashes', hint: 'Write the name without leading dashes.' };
  if (etcd === undefined) return undefined;
  if (REMOVED_IN_3_6.test(argument) && isAtLeastMinor(etcd, '3.6')) return { why: 'etcd 3.6 and later do not know it' };
  if (!REMOVED_IN_3_7.test(argument) || !isAtLeastMinor(etcd, '3.7')) return undefined;

  const why = 'etcd 3.7 and later do not know it';
  const successor = WITHOUT_SUCCESSOR.test(argument) ? undefined : /^experimental-(.+)/.exec(argument)?.[1];
  return successor === undefined ? { why } : { why, hint: `Write \`${successor}\`, which etcd 3.6 knows too.` };
}

/**
 * Reports a flag that etcd does not have. `isListed` is true if the catalogue's flag list is for exactly this etcd build; a later
 * patch release or a custom image may have more flags.
 */
function unknownFlagReason(argument: string, etcd: string | undefined, isListed: boolean): Reason | undefined {
  const flags = etcd === undefined ? undefined : etcdFlags(minorOf(etcd));
  if (etcd === undefined || flags === undefined || flags.includes(argument)) return undefined;

  const suggestion = nearest(
    argument
      .toLowerCase()
      .replaceAll('_', '-')
      .replace(/^etcd-/, ''),
    flags,
  );

  return {
    why: `etcd ${minorOf(etcd)} has no such flag`,
    isCertain: isListed,
    hint: suggestion === undefined ? undefined : `Did you mean \`${suggestion}\`?`,
  };
}

function conflictingFlagReason(argument: string, talos: string, etcd: string | undefined): Reason | undefined {
  if (isAtLeastMinor(talos, '1.14'))
    return argument === 'cipher-suites'
      ? { why: 'Talos requires TLS 1.3, for which etcd accepts no cipher suites' }
      : undefined;
  return argument === 'watch-progress-notify-interval' && etcd !== undefined && isAtLeastMinor(etcd, '3.6')
    ? { why: `Talos ${minorOf(talos)} already sets this flag under its older name, and etcd rejects the duplicate` }
    : undefined;
}

const ALWAYS_RESERVED =
  /^(name|data-dir|listen-(peer|client)-urls|(peer-)?(auto-tls|client-cert-auth|cert-file|key-file|trusted-ca-file))$/;
/** The tuning flags that Talos reserves differ between releases. */
const TUNED_UNTIL_1_13 =
  /^experimental-(initial-corrupt-check|compact-hash-check-enabled|watch-progress-notify-interval)$/;
const TUNED_FROM_1_14 = /^(feature-gates|tls-min-version|listen-client-http-urls)$/;

function reservedByTalos(argument: string, talos: string): Reason | undefined {
  const why = 'Talos manages it and rejects overrides';
  if (ALWAYS_RESERVED.test(argument)) return { why };
  if (argument === 'watch-progress-notify-interval' && isAtLeastMinor(talos, '1.14'))
    return { why, isCertain: !isBeyondTables(talos) };
  const tuned = isAtLeastMinor(talos, '1.14') ? TUNED_FROM_1_14 : TUNED_UNTIL_1_13;
  return tuned.test(argument) ? { why, isCertain: false } : undefined;
}
