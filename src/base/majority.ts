/** How many of etcd's voting members must be healthy for it to accept writes. */
export function majorityOf(voters: number): number {
  return Math.floor(voters / 2) + 1;
}
