/** Talos' requirements for a machine that uses a `nodeID` encryption key (`internal/pkg/encryption/keys/nodeid.go`). */

/**
 * True if Talos accepts the machine's UUID as a key source: no character may make up more than half of it. Boards that were never
 * given a UUID fail this test.
 */
export function isUuidFitForKey(uuid: string): boolean {
  const characters = uuid.toLowerCase().split('');
  return (
    uuid !== '' && characters.every((one) => characters.filter((other) => other === one).length <= uuid.length / 2)
  );
}
