/** Every etcd member's status lists all of the cluster's alarms as errors, such as `memberID:123 alarm:NOSPACE`. */
import type { EtcdMemberStatus } from './port.ts';

const ALARMS = ['NOSPACE', 'CORRUPT'] as const;

export type EtcdAlarmName = (typeof ALARMS)[number];

export function alarmsIn({ errors }: Pick<EtcdMemberStatus, 'errors'>): readonly EtcdAlarmName[] {
  return ALARMS.filter((alarm) => errors.some((error) => isAlarm(error) && error.includes(alarm)));
}

export function isAlarm(error: string): boolean {
  return /\balarm:\s*[A-Z]+/.test(error);
}
