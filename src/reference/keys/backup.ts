/** Keys under `backup`. */
import type { KeyEntries } from './key-entry.ts';

export const BACKUP_KEYS: KeyEntries = {
  backup: [
    'Where backups are stored, how many are kept, and the maximum age of the newest backup.',
    'none',
    '{ to: backups, maxAge: 36h }',
    'none',
  ],
  'backup.to': [
    'A directory relative to this file, or `s3://BUCKET/PREFIX`.',
    'the state directory of this computer',
    's3://backups/home',
    'none',
  ],
  'backup.s3': [
    'Access to the bucket.',
    'from the `AWS_` variables',
    '{ endpoint: "https://s3.home.example" }',
    'none',
  ],
  'backup.s3.endpoint': [
    'The URL of the object store, without the bucket.',
    '$AWS_ENDPOINT_URL, else AWS',
    'https://s3.home.example',
    'none',
  ],
  'backup.s3.region': ['The region of the bucket.', '$AWS_REGION, else us-east-1', 'eu-central-1', 'none'],
  'backup.s3.ca': [
    "A PEM file with the CA of the S3 endpoint's certificate, relative to this file.",
    '$AWS_CA_BUNDLE, else the public CAs',
    's3-ca.pem',
    'none',
  ],
  'backup.s3.accessKeyId': [
    'The access key id. A backup job in the cluster needs it in the file.',
    '$AWS_ACCESS_KEY_ID',
    '{ env: S3_KEY_ID }',
    'none',
  ],
  'backup.s3.secretAccessKey': [
    'The secret access key. A backup job in the cluster needs it in the file.',
    '$AWS_SECRET_ACCESS_KEY',
    '{ env: S3_SECRET }',
    'none',
  ],
  'backup.recipients': [
    'Additional age public keys that can decrypt backups, besides those of the secrets bundle.',
    'none',
    '[age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p]',
    'none',
  ],
  'backup.retention': [
    'Which backups `ichor backup prune` and `ichor watch` keep.',
    'all are kept',
    '{ daily: 7, weekly: 4 }',
    'none',
  ],
  'backup.retention.hourly': [
    'Keeps the newest backup of each hour, for the last N hours that have a backup.',
    'none',
    '24',
    'none',
  ],
  'backup.retention.daily': [
    'Keeps the newest backup of each day, for the last N days that have a backup.',
    'none',
    '7',
    'none',
  ],
  'backup.retention.weekly': [
    'Keeps the newest backup of each week, for the last N weeks that have a backup.',
    'none',
    '4',
    'none',
  ],
  'backup.every': [
    'How often `ichor watch` takes a backup. It takes one per period, and periods are aligned to UTC.',
    'half of `maxAge` or the shortest period of `retention`, whichever is less; else a day if `to` is set and the feature `etcd-backup` is not; else never',
    '6h',
    'none',
  ],
  'backup.maxAge': ['`ichor status` warns when the newest backup is older than this.', 'none', '36h', 'none'],
};
