/** The checks of the schema that are code. They have names, so that the generated table (`quick-check.ts`) can refer to them. */
import { parseCidr, parseIp } from '../ip.ts';
import { parseSize } from '../size.ts';

type Written = string | number;

export const FORMATS = {
  ip: (value: Written): boolean => parseIp(String(value)) !== undefined,
  cidr: (value: Written): boolean => parseCidr(String(value)) !== undefined,
  ipOrCidr: (value: Written): boolean => (parseIp(String(value)) ?? parseCidr(String(value))) !== undefined,
  size: (value: Written): boolean => parseSize(String(value)) !== undefined,
  /** No size in the file is counted in bytes: `100` surely means 100 GB. */
  withUnit: (value: Written): boolean => !/^\s*[1-9]\d{0,5}\s*$/.test(String(value)),
  timezone(value: Written): boolean {
    try {
      return new Intl.DateTimeFormat('en-US', { timeZone: String(value) }).resolvedOptions().timeZone !== '';
    } catch {
      return false;
    }
  },
} as const;
