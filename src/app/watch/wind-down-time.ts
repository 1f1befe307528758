/** How long a stopped watcher may need to judge a change and to take it back, with a reboot each way. An idle one ends at once. */
export const WIND_DOWN_SECONDS = 1_800;
