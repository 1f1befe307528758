/**
 * The shell script that every pod of the feature `volume-backup` runs. It needs BusyBox and restic, as in restic's own image. Its first
 * argument is the task, and each further one is an item whose fields colons separate (docs/design/41-volume-backups.md).
 *
 * Kubernetes rewrites `$$` and `$(VARIABLE)` in a command, so the script has neither.
 */

/** The file in a PVC's folder that names its history. It has one line: `HISTORY SINCE FOLDER ORIGIN`. */
export const HISTORY_MARK = '.ichor-history';

/** The items of each task. */
export interface VolumeTasks {
  /** Backs up all folders, and applies the retention. */
  readonly nightly: readonly [];
  /** Creates the repository if needed, and saves and restores a small file. */
  readonly prove: readonly [];
  readonly save: readonly [folder: string, occasion: 'before-wipe' | 'before-restore'];
  /** Restores a snapshot beside the folder, and verifies it. */
  readonly fetch: readonly [folder: string, snapshot: string, savedFolder: string, history: string, neededKiB: number];
  /** Puts what was fetched in the folder's place. */
  readonly swap: readonly [folder: string, present: 'replace' | 'keep'];
  /** Ends an interrupted swap, and deletes what was fetched. */
  readonly tidy: readonly [];
}

const SETUP = `set -u
WORK=$VOLUME/.ichor
MARK=${HISTORY_MARK}
TMP=$(mktemp -d)
export RESTIC_REPOSITORY="s3:\${S3_ENDPOINT%/}/$S3_PATH"
child= has_failed= is_store_lost= keeps_all=
: >"$REPORT"
trap '[ -z "$child" ] || { kill "$child"; wait "$child"; }; exit 143' TERM INT

report() { printf '%s\\n' "$1" | cut -c1-400 | tee -a "$REPORT" >&2; has_failed=1; }
fail() { report "$1"; exit 1; }
new_id() { od -An -N4 -tx1 /dev/urandom | tr -d ' \\n'; }
claim_of() { printf '%s' "\${1#*_}" | tr _ /; }
flush() { sync -f "$VOLUME" || sync; }
`;

/** restic retries a failing request for 15 minutes, so a watchdog ends it after `PATIENCE` seconds without a success. */
const RESTIC = `
RETRY='returned error, retrying'

watch_retries() {
  failing=0
  while [ "$failing" -lt "$PATIENCE" ]; do
    sleep 1
    if tail -n 1 "$TMP/err" | grep -q "$RETRY"; then failing=$((failing + 1)); else failing=0; fi
  done
  : >"$TMP/gave-up"
  kill "$1" && sleep 5 && kill -9 "$1"
}

run() {
  : >"$TMP/err"
  restic -o s3.bucket-lookup=path "$@" >"$TMP/out" 2>>"$TMP/err" 9>&- &
  child=$!
  watch_retries "$child" >/dev/null 2>&1 9>&- &
  watchdog=$!
  wait "$child"
  code=$?
  child=
  kill "$watchdog" 2>/dev/null
  cat "$TMP/err" >&2
  [ ! -e "$TMP/gave-up" ] || is_store_lost=1
  return "$code"
}

reason() {
  if [ -n "$is_store_lost" ]; then
    grep "$RETRY" "$TMP/err" | grep -v 'context canceled' | tail -n 1 | sed "s/^.*$RETRY after [^ ]* /the store fails: /"
  else
    grep -i -m 1 'error\\|fatal\\|locked' "$TMP/err" || tail -n 1 "$TMP/err"
  fi
}

# A lock counts as stale 30 minutes after its owner has died, so eight waits outlast it.
run_with_lock() {
  for try in 1 2 3 4 5 6 7 8; do
    run unlock || return
    run --retry-lock "$LOCK_WAIT" "$@"
    [ "$code" -eq 11 ] || break
  done
  return "$code"
}

# Only one node creates the repository, since two at once would give it two keys.
open_repository() {
  run cat config --no-lock && return
  [ "$code" -eq 10 ] && [ -n "$MAY_CREATE" ] && run init && return
  fail "$(reason)"
}
`;

const FOLDERS = `
# Talos mounts every user volume, also a directory. Without the mount, the path is an empty folder on EPHEMERAL.
open_volume() {
  cut -d ' ' -f 5 /proc/self/mountinfo | grep -qxF "$VOLUME" || fail "the volume at $VOLUME is not mounted"
  ls "$VOLUME" >/dev/null 2>"$TMP/err" || fail "the volume cannot be read: $(cat "$TMP/err")"
  mkdir -p "$WORK" 2>/dev/null && chmod 700 "$WORK"
  # The lock is on the folder itself, so that a full or read-only volume can still be backed up.
  exec 9<"$VOLUME"
  flock 9 || fail "$VOLUME cannot be locked"
  cd "$VOLUME" || fail "$VOLUME cannot be entered"
  end_swaps
}

# A folder that cannot be listed counts as having files.
has_files() {
  [ -e "$1" ] || return 1
  ls -A "$1" >"$TMP/list" 2>&1 || return 0
  grep -qvxF "$MARK" "$TMP/list"
}

# The application can write the mark, so nothing but this pattern is believed.
read_mark() {
  history= since= marked= origin=
  [ -f "$1/$MARK" ] && [ ! -L "$1/$MARK" ] || return 1
  head -c 512 "$1/$MARK" | grep -m 1 -E '^[0-9a-f]{8} [0-9]{1,12} [a-z0-9._-]+ (new|restored)$' >"$TMP/mark" || return 1
  read -r history since marked origin <"$TMP/mark"
}

# The mark gets the owner of the application's files, so that a recursive chmod by the application still succeeds.
write_mark() {
  first=$(ls -A "$1" | grep -vxF "$MARK" | head -n 1)
  rm -f "$WORK/mark"
  echo "$2" >"$WORK/mark" || return
  chown "$(stat -c %u:%g "$1/$first")" "$WORK/mark"
  mv -fT "$WORK/mark" "$1/$MARK" && flush
}

# Between the two renames of a swap the folder is missing. The old files then go back.
end_swaps() {
  for old in "$WORK"/old/*; do
    [ -d "$old" ] || continue
    name=\${old##*/}
    if [ ! -d "$WORK/ready/$name" ]; then
      rm -rf "$old"
    elif has_files "$name"; then
      fail "$(claim_of "$name"): a restore was interrupted, and the folder has new files. The former ones are in $old: move them away"
    else
      rm -rf "$name" && mv "$old" "$name" || fail "$(claim_of "$name"): $old cannot be moved back"
    fi
  done
}

discard_fetched() { rm -rf "$WORK/fetching" "$WORK/ready"; }
`;

/** Retention groups snapshots by their tags, so each history, each copy of it and each occasion ages by itself. */
const BACKUP = `
back_up() {
  run_with_lock backup --host "$NODE" --tag "pvc=$(claim_of "$1"),$2" "$1" && return
  report "$(claim_of "$1"): $(reason)"
  [ "$code" -eq 3 ] || return 1
  # restic has saved the files that it could read. That snapshot must not take the place of a whole one.
  partial=$(sed -n 's/^snapshot \\([0-9a-f]*\\) saved$/\\1/p' "$TMP/out")
  [ -n "$partial" ] && run_with_lock tag --add incomplete "$partial" || keeps_all=1
  return 1
}

# An empty folder gets no mark, since PostgreSQL and others refuse to start afresh beside any file.
back_up_history() {
  if ! has_files "$1"; then
    rm -f "$1/$MARK"
    return
  fi
  if ! read_mark "$1" || [ "$marked" != "$1" ]; then
    history=\${history:-$(new_id)} since=$(date +%s)
    write_mark "$1" "$history $since $1 \${origin:-new}" 2>"$TMP/mark-error" ||
      { report "$(claim_of "$1"): its mark cannot be written: $(head -n 1 "$TMP/mark-error")"; return 1; }
  fi
  back_up "$1" "history=$history,since=$since\${2:+,$2}"
}

is_excluded() (
  set -f
  for pattern in $EXCLUDE; do
    case $1 in $pattern) exit 0 ;; esac
  done
  exit 1
)

task_nightly() {
  open_volume
  [ -z "$(find "$WORK/fetching" -maxdepth 0 -mmin +1440 2>/dev/null)" ] || discard_fetched
  open_repository
  for folder in pvc-*_*_*; do
    [ -d "$folder" ] && ! is_excluded "$(claim_of "$folder")" || continue
    back_up_history "$folder"
    [ -z "$is_store_lost" ] || return
  done
  exec 9<&-
  [ -z "$keeps_all" ] || return
  # While another node still backs up, the retention is left to that node.
  run unlock && run --retry-lock "$LOCK_WAIT" forget --group-by tags --keep-last 1 $RETENTION --prune ||
    [ "$code" -eq 11 ] || report "old backups were not removed: $(reason)"
}

task_save() {
  open_volume
  open_repository
  for item in "$@"; do
    folder=\${item%%:*}
    if [ "\${item##*:}" = before-wipe ]; then
      back_up_history "$folder" before-wipe || return
    elif has_files "$folder"; then
      back_up "$folder" "history=$(new_id),since=$(date +%s),before-restore" || return
    fi
  done
}

task_prove() {
  open_volume
  open_repository
  mkdir "$TMP/test" && cd "$TMP/test" && new_id >file || fail "the test file cannot be written"
  run_with_lock backup --host "$NODE" --tag ichor-test file || fail "$(reason)"
  saved=$(sed -n 's/^snapshot \\([0-9a-f]*\\) saved$/\\1/p' "$TMP/out")
  run restore --no-lock --target "$TMP/restored" "$saved" || fail "$(reason)"
  cmp file "$TMP/restored/file" || fail "the restored file differs from the saved one"
  run forget "$saved" || [ "$code" -eq 11 ] || fail "the test's snapshot cannot be removed: $(reason)"
}
`;

const RESTORE = `
split_item() {
  echo "$1" | tr : ' ' >"$TMP/item"
  read -r folder snapshot saved wanted needed <"$TMP/item"
}

# The kubelet evicts pods when EPHEMERAL has less than a tenth free.
require_room() {
  total=0
  for item in "$@"; do total=$((total + \${item##*:})); done
  set -- $(stat -f -c '%S %b %a' "$VOLUME")
  free=$(($1 * $3 / 1024))
  [ "$(stat -c %d "$VOLUME")" != "$(stat -c %d "$VOLUME/..")" ] || free=$((free - $1 * $2 / 10240))
  [ "$free" -ge "$total" ] ||
    fail "$VOLUME has no room for the backup beside the present files: it needs $((total / 1024 + 1)) MiB, and $((free > 0 ? free / 1024 : 0)) MiB can be used"
}

fetch_one() {
  split_item "$1"
  run restore --no-lock --verify --sparse --include-xattr 'user.*' --include-xattr 'system.posix_acl_*' \\
    --target "$WORK/fetching/$folder" "$snapshot" || { report "$(claim_of "$folder"): $(reason)"; return 1; }
  # A folder that stays in its history keeps its place there.
  read_mark "$folder" && [ "$history $marked" = "$wanted $folder" ] || since=$(date +%s)
  write_mark "$WORK/fetching/$folder/$saved" "$wanted $since $folder restored" &&
    mv "$WORK/fetching/$folder/$saved" "$WORK/ready/$folder" ||
    { report "$(claim_of "$folder"): the restored files cannot be prepared"; return 1; }
}

task_fetch() {
  open_volume
  discard_fetched
  require_room "$@"
  open_repository
  mkdir -p "$WORK/fetching" "$WORK/ready" || fail "$VOLUME cannot be written"
  for item in "$@"; do
    fetch_one "$item" || { discard_fetched; return; }
  done
}

task_swap() {
  open_volume
  for item in "$@"; do
    folder=\${item%%:*}
    [ -d "$WORK/ready/$folder" ] || fail "$(claim_of "$folder"): the restored files are gone"
    [ "\${item##*:}" = replace ] || ! has_files "$folder" || fail "$(claim_of "$folder") has gained files since the plan"
  done
  mkdir -p "$WORK/old" && flush
  trap '' TERM INT
  for item in "$@"; do
    folder=\${item%%:*}
    { [ ! -e "$folder" ] || mv "$folder" "$WORK/old/$folder"; } && mv "$WORK/ready/$folder" "$folder" ||
      { report "$(claim_of "$folder"): the folders cannot be swapped"; break; }
  done
  flush
  end_swaps
  discard_fetched
}

task_tidy() {
  open_volume
  discard_fetched
}
`;

const MAIN = `
task=$1
shift
"task_$task" "$@"
[ -z "$has_failed" ]
`;

const SCRIPT = [SETUP, RESTIC, FOLDERS, BACKUP, RESTORE, MAIN].join('');

/** The container's command for a task. Names of folders and ids have no colon and no space. */
export function volumeTaskCommand<Task extends keyof VolumeTasks>(
  task: Task,
  items: readonly VolumeTasks[Task][] = [],
): readonly string[] {
  return ['sh', '-c', SCRIPT, 'volume-backup', task, ...items.map((item) => item.join(':'))];
}
