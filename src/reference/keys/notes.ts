/** The keys under `notes`. */
import type { KeyEntries } from './key-entry.ts';

export const NOTES_KEYS: KeyEntries = {
  notes: ['Your own notes about a machine. `ichor runbook` prints them.', 'none', '{ location: basement }', 'none'],
  'notes.description': ['What the machine is.', 'none', 'Dell R630', 'none'],
  'notes.location': ['Where the machine is, and how to get there.', 'none', 'rack 2 in the basement', 'none'],
  'notes.firmware': [
    'The firmware settings to enter again after a cleared CMOS, or where their photos are.',
    'none',
    '["AC recovery: on", "photos in docs/bios"]',
    'none',
  ],
  'notes.spareMedia': ['Where spare USB drives and disks are.', 'none', 'red USB drive in the top drawer', 'none'],
  'notes.lastDrill': ['When you last tested that the machine comes back.', 'none', '"2026-03-01"', 'none'],
};
