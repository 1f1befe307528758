/** Parses `s3://BUCKET/PREFIX` addresses, as AWS' tools write them, and resolves the store's endpoint and region. */
import { IchorError } from '../base/errors.ts';

/** Returns undefined if the text is not an S3 address. The prefix has no leading or trailing slashes, and may be empty. */
export function parseS3Address(text: string): { readonly bucket: string; readonly prefix: string } | undefined {
  const [, bucket, prefix = ''] = /^s3:\/\/([^/\s]+)(?:\/+(.*?)\/*)?$/.exec(text) ?? [];
  // A URL loses such a segment, but a listing's prefix would not.
  const segments = prefix.split('/').filter((segment) => segment !== '.');

  return bucket === undefined ? undefined : { bucket, prefix: segments.join('/') };
}

export interface S3Store {
  /** The URL of an S3-compatible store. Undefined for AWS S3 itself. */
  readonly endpoint: string | undefined;
  readonly region: string;
}

/** Resolves the S3 store for both Ichor and the in-cluster job. `backup.s3` in the cluster file overrides the AWS environment variables. */
export function resolveS3Store(
  inFile: { readonly endpoint?: string; readonly region?: string } | undefined,
  env: Readonly<Record<string, string | undefined>>,
): S3Store {
  const firstSet = (...names: string[]): string | undefined => names.map((name) => env[name]).find(Boolean);
  const endpoint = inFile?.endpoint ?? firstSet('AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL');
  if (endpoint !== undefined && !(/^https?:\/\//.test(endpoint) && URL.canParse(endpoint)))
    throw new IchorError('invalid-input', 'AWS_ENDPOINT_URL is not a valid URL', {
      hint: 'Write https://HOST[:PORT].',
    });

  return { endpoint, region: inFile?.region ?? firstSet('AWS_REGION', 'AWS_DEFAULT_REGION') ?? 'us-east-1' };
}
