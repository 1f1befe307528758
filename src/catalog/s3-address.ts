/** `s3://BUCKET/PREFIX`, as AWS' own tools write it. */

/** Undefined for any other text. The prefix has no slashes at its ends, and may be empty. */
export function parseS3Address(text: string): { readonly bucket: string; readonly prefix: string } | undefined {
  const [, bucket, prefix = ''] = /^s3:\/\/([^/\s]+)(?:\/+(.*?)\/*)?$/.exec(text) ?? [];
  return bucket === undefined ? undefined : { bucket, prefix };
}
