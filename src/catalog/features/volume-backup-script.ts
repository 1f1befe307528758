/**
 * The shell script that every pod of the feature `volume-backup` runs. It needs BusyBox and restic, as in restic's own image. Its first
 * argument is the task, and each further one is an item whose fields colons separate (docs/design/41-volume-backups.md).
 *
 * Kubernetes rewrites `$$` and `$(VARIABLE)` in a command, so the script has neither.
 */
import { EVICTION_THRESHOLD_PERCENT } from '../image-space.ts';

/** The folder in the volume with a mark for each PVC's folder, of the same name. A mark has one line: `HISTORY SINCE FOLDER ORIGIN`. */
export const HISTORY_MARKS = '.ichor/marks';

/** The file in which Ichor 0.8.0 kept the mark, inside the PVC's folder. */
export const HISTORY_MARK = '.ichor-history';

/**
 * A snapshot records the room of its folder as this pattern to exclude, followed by KiB. It matches no file. A tag would do too, but
 * the retention groups by tags.
 */
const ROOM_NOTE = '/ichor/used-kib=';

/** The share of EPHEMERAL that must stay free, in percent. */
const KUBELET_RESERVE = 100 - Number(EVICTION_THRESHOLD_PERCENT);

/** The share of EPHEMERAL that a fetch must be expected to leave free, in percent. */
export const FETCH_RESERVE_PERCENT: number = KUBELET_RESERVE + 2;

/** The items of each task. */
export interface VolumeTasks {
  /** Backs up all folders, checks a part of the repository, and applies `RETENTION` unless it is empty. */
  readonly nightly: readonly [];
  /** Creates the repository if needed, and saves and restores a small file. */
  readonly prove: readonly [];
  readonly save: readonly [folder: string, occasion: 'before-wipe' | 'before-restore'];
  /** Restores a snapshot beside the folder, and verifies it. */
  readonly fetch: readonly [
    folder: string,
    snapshot: string,
    savedFolder: string,
    history: string,
    origin: 'new' | 'restored',
    neededKiB: number,
  ];
  /** Puts what was fetched in the folder's place. */
  readonly swap: readonly [folder: string, present: 'replace' | 'keep'];
  /** Ends an interrupted swap, and deletes what was fetched. */
  readonly tidy: readonly [];
}

const SETUP = `set -u
WORK=$VOLUME/.ichor
MARKS=$VOLUME/${HISTORY_MARKS}
INNER_MARK=${HISTORY_MARK}
TMP=$(mktemp -d)
export RESTIC_REPOSITORY="s3:\${S3_ENDPOINT%/}/$S3_PATH"
child= has_failed= is_store_lost= keeps_all= is_filling= speaker=
: >"$REPORT"
trap '[ -z "$child" ] || { kill "$child"; wait "$child"; }; [ -z "$is_filling" ] || discard_fetched; exit 143' TERM INT

report() { printf '%s\\n' "$speaker$1" | cut -c1-400 | tee -a "$REPORT" >&2; has_failed=1; }
fail() { report "$1"; exit 1; }
new_id() { od -An -N4 -tx1 /dev/urandom | tr -d ' \\n'; }
claim_of() { printf '%s' "\${1#*_}" | tr _ /; }
flush() { sync -f "$VOLUME" || sync; }
`;

/**
 * restic retries a failing request for 15 minutes, and is silent while a retry is under way. So a watchdog ends it only when a request
 * fails yet again, after `PATIENCE` seconds without a success.
 */
const RESTIC = `
RETRY='returned error, retrying'

watch_restic() {
  failing=0 seen=
  while sleep 1; do
    if [ -n "$is_filling" ] && [ "$(usable_kib ${KUBELET_RESERVE + 1})" -le 0 ]; then
      : >"$TMP/no-room"
      break
    fi
    last=$(tail -n 1 "$TMP/err")
    case $last in *"$RETRY"*) failing=$((failing + 1)) ;; *) failing=0 ;; esac
    if [ "$failing" -ge "$PATIENCE" ] && [ "$last" != "$seen" ] && [ "$(grep -cF "\${last%%$RETRY*}$RETRY" "$TMP/err")" -ge 3 ]; then
      : >"$TMP/gave-up"
      break
    fi
    seen=$last
  done
  kill "$1" && sleep 5 && kill -9 "$1"
}

run() {
  : >"$TMP/err"
  restic -o s3.bucket-lookup=path "$@" >"$TMP/out" 2>>"$TMP/err" 9>&- &
  child=$!
  watch_restic "$child" >/dev/null 2>&1 9>&- &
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
  elif [ "$code" -eq 11 ]; then
    echo "$(grep -o 'repository is already locked.*' "$TMP/err" | tail -n 1), $(grep 'lock was created' "$TMP/err" | tail -n 1). A dead lock ends after 30 minutes, or with: restic unlock --remove-all"
  else
    grep -i -m 1 'error\\|fatal\\|locked' "$TMP/err" || tail -n 1 "$TMP/err"
  fi
}

# A lock counts as stale 30 minutes after its owner has died, so eight waits outlast it.
run_with_lock() {
  for try in 1 2 3 4 5 6 7 8; do
    [ "$try" -ne 7 ] || { run list locks --no-lock && cp "$TMP/out" "$TMP/locks"; }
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
  # The lock is on the folder itself, so that a full or read-only volume can still be backed up.
  exec 9<"$VOLUME"
  flock 9 || fail "$VOLUME cannot be locked"
  cd "$VOLUME" || fail "$VOLUME cannot be entered"
  end_swaps
  [ -d "$MARKS" ] || take_over_marks
}

# A folder that cannot be listed counts as having files.
has_files() {
  [ -e "$1" ] || return 1
  ls -A "$1" >"$TMP/list" 2>&1 || return 0
  grep -qvxF "$INNER_MARK" "$TMP/list"
}

# An application can write the inner mark, so nothing but this pattern is believed.
read_mark() {
  history= since= marked= origin=
  [ -f "$1" ] && [ ! -L "$1" ] || return 1
  head -c 512 "$1" | grep -m 1 -E '^[0-9a-f]{8} [0-9]{1,12} [a-z0-9._-]+ (new|restored|unknown)$' >"$TMP/mark" || return 1
  read -r history since marked origin <"$TMP/mark"
}

write_mark() {
  mkdir -p "\${1%/*}" && echo "$2" >"$WORK/mark" && flush && mv -fT "$WORK/mark" "$1" && flush
}

# An inner mark keeps its history. Whether that began with a loss, or with an application that deleted the mark, is unknown.
find_mark() {
  read_mark "$MARKS/$1" && return
  read_mark "$1/$INNER_MARK" || return
  [ "$marked" = "$1" ] || since=$(date +%s)
  [ "$origin" = restored ] || origin=unknown
}

# A work folder without marks shows that the volume had inner ones. A folder that lacks its own may only have been cleaned.
take_over_marks() {
  if [ -d "$WORK" ]; then
    mkdir -p "$WORK/taken" || return
    for name in pvc-*_*_*; do
      has_files "$name" || continue
      find_mark "$name" || history=$(new_id) since=$(date +%s) origin=unknown
      echo "$history $since $name $origin" >"$WORK/taken/$name" || return
    done
    flush && mv -T "$WORK/taken" "$MARKS"
  else
    mkdir -p "$MARKS" && chmod 700 "$WORK"
  fi
} 2>/dev/null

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
  # The mark follows files that were swapped in.
  for next in "$WORK"/ready/marks/*; do
    name=\${next##*/}
    [ -f "$next" ] && [ ! -d "$WORK/ready/$name" ] || continue
    mkdir -p "$MARKS" && mv -fT "$next" "$MARKS/$name" && flush || fail "$(claim_of "$name"): its mark cannot be written"
  done
}

discard_fetched() { rm -rf "$WORK/ready/marks" && rm -rf "$WORK/fetching" "$WORK/ready"; }
`;

/** Retention groups snapshots by their tags, so each history, each copy of it and each occasion ages by itself. */
const BACKUP = `
# restic also ends with 3 for a file that was deleted while it read the folder. Such a snapshot lacks nothing.
has_only_vanished() {
  grep -v -e "$RETRY" -e 'operation successful after' -e '^Warning: at least one source file' -e '^$' "$TMP/err" >"$TMP/errors" &&
    ! grep -qv ': no such file or directory$' "$TMP/errors"
}

back_up() {
  used=$(du -sk "$1" 2>/dev/null | cut -f 1)
  run_with_lock backup --host "$NODE" --tag "pvc=$(claim_of "$1"),$2" --exclude "${ROOM_NOTE}$used" "$1" && return
  [ "$code" -eq 3 ] && has_only_vanished && return
  report "$(claim_of "$1"): $(reason)"
  [ "$code" -eq 3 ] || return 1
  # restic has saved the files that it could read. That snapshot must not take the place of a whole one.
  partial=$(sed -n 's/^snapshot \\([0-9a-f]*\\) saved$/\\1/p' "$TMP/out")
  [ -n "$partial" ] && run_with_lock tag --add incomplete "$partial" || keeps_all=1
  return 1
}

# On a full volume, an inner mark stays and still serves.
back_up_history() {
  has_files "$1" || return 0
  if ! read_mark "$MARKS/$1"; then
    find_mark "$1" || history=$(new_id) since=$(date +%s) origin=new
    write_mark "$MARKS/$1" "$history $since $1 $origin" 2>"$TMP/mark-error" || [ "$marked" = "$1" ] ||
      { report "$(claim_of "$1"): its mark cannot be written: $(head -n 1 "$TMP/mark-error")"; return 1; }
  fi
  [ ! -s "$MARKS/$1" ] || rm -f "$1/$INNER_MARK" 2>/dev/null
  tags="history=$history,since=$since"
  [ "$origin" != new ] || tags="$tags,fresh"
  back_up "$1" "$tags\${2:+,$2}"
}

# The check takes no lock, so that no backup waits for it. It can thus meet a prune, and is repeated once that has ended.
check_part() {
  run check --no-lock --read-data-subset "$1/28" && return
  [ -z "$is_store_lost" ] && run_with_lock cat config || { report "the repository was not checked: $(reason)"; return 1; }
  run check --no-lock --read-data-subset "$1/28" && return
  if [ -n "$is_store_lost" ]; then
    report "the repository was not checked: $(reason)"
  else
    report "the repository is damaged, and restic check --read-data shows where: $(grep -v -e "$RETRY" -e '^$' "$TMP/err" | head -n 1)"
  fi
  return 1
}

# The check falls to the first node with a backup of today or yesterday, so a node that is down hands it on.
is_checker() {
  run snapshots --no-lock --json || : >"$TMP/out"
  days="$(date -u +%F)|$(date -u -d "@$(($(date +%s) - 86400))" +%F)"
  tr '{' '\\n' <"$TMP/out" | grep -E "^.time.:.($days)" | grep -F '"pvc=' >"$TMP/recent"
  for peer in $NODES; do
    grep -qF "\\"hostname\\":\\"$peer\\"" "$TMP/recent" && { [ "$peer" = "$NODE" ]; return; }
  done
  [ -n "$MAY_CREATE" ]
}

# Each day has its part. A day stays due until its part was found sound.
check_due_parts() {
  today=$(($(date +%s) / 86400))
  day=$(grep -m 1 -xE '[1-9][0-9]{0,6}' "$WORK/checked" 2>/dev/null) && [ "$day" -le "$today" ] || day=$((today - 1))
  [ "$day" -ge $((today - 28)) ] || day=$((today - 28))
  while echo "$day" 2>/dev/null >"$WORK/checked"; [ "$day" -lt "$today" ]; do
    day=$((day + 1))
    check_part $((day % 28 + 1)) || return
  done
}

apply_retention() {
  run_with_lock forget --group-by tags --keep-within 2d --keep-last 1 $RETENTION --prune && return
  why=$(reason)
  # A living restic replaces its lock every five minutes. The retention is then left to the node that still backs up.
  [ "$code" -eq 11 ] && [ -s "$TMP/locks" ] && run list locks --no-lock && ! grep -qxFf "$TMP/locks" "$TMP/out" && return
  report "old backups were not removed: $why"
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
  for mark in "$MARKS"/*; do
    [ -e "\${mark##*/}" ] || rm -f "$mark"
  done
  exec 9<&-
  if is_checker; then
    check_due_parts || return
  else
    echo $(($(date +%s) / 86400 - 1)) 2>/dev/null >"$WORK/checked"
  fi
  [ -n "$keeps_all" ] || [ -z "$RETENTION" ] || apply_retention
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
  speaker="$NODE: "
  open_volume
  open_repository
  mkdir "$TMP/test" && cd "$TMP/test" && new_id >file || fail "the test file cannot be written"
  run_with_lock backup --host "$NODE" --tag ichor-test file || fail "$(reason)"
  saved=$(sed -n 's/^snapshot \\([0-9a-f]*\\) saved$/\\1/p' "$TMP/out")
  run restore --no-lock --target "$TMP/restored" "$saved" || fail "$(reason)"
  cmp file "$TMP/restored/file" || fail "the restored file differs from the saved one"
  run --retry-lock "$LOCK_WAIT" forget "$saved" || [ "$code" -eq 11 ] || fail "the test's snapshot cannot be removed: $(reason)"
}
`;

const RESTORE = `
split_item() {
  echo "$1" | tr : ' ' >"$TMP/item"
  read -r folder snapshot saved wanted next_origin needed <"$TMP/item"
}

# The free room. On EPHEMERAL, where the kubelet evicts pods before it is full, the given percentage does not count.
usable_kib() {
  set -- "$1" $(stat -f -c '%S %b %a' "$VOLUME")
  [ "$(stat -c %d "$VOLUME")" = "$(stat -c %d "$VOLUME/..")" ] || set -- 0 "$2" "$3" "$4"
  echo $(($2 * ($4 - $3 * $1 / 100) / 1024))
}

# The margin is for restic's cache, and for what the applications write meanwhile.
require_room() {
  total=0
  for item in "$@"; do total=$((total + \${item##*:})); done
  free=$(usable_kib ${FETCH_RESERVE_PERCENT})
  [ "$free" -ge "$total" ] ||
    fail "$VOLUME has no room for the backup beside the present files: it needs $((total / 1024 + 1)) MiB, and $((free > 0 ? free / 1024 : 0)) MiB can be used"
}

fetch_one() {
  split_item "$1"
  run restore --no-lock --verify --sparse --include-xattr 'user.*' --include-xattr 'system.posix_acl_*' \\
    --target "$WORK/fetching/$folder" "$snapshot"
  if [ -e "$TMP/no-room" ] || [ "$(usable_kib ${KUBELET_RESERVE + 1})" -le 0 ]; then
    report "$VOLUME has no room for the backup of $(claim_of "$folder") beside the present files"
    return 1
  fi
  [ "$code" -eq 0 ] || { report "$(claim_of "$folder"): $(reason)"; return 1; }
  rm -f "$WORK/fetching/$folder/$saved/$INNER_MARK" 2>/dev/null
  # A folder that stays in its history keeps its place there.
  find_mark "$folder" && [ "$history" = "$wanted" ] || since=$(date +%s)
  mv "$WORK/fetching/$folder/$saved" "$WORK/ready/$folder" &&
    write_mark "$WORK/ready/marks/$folder" "$wanted $since $folder $next_origin" ||
    { report "$(claim_of "$folder"): the restored files cannot be prepared"; return 1; }
}

task_fetch() {
  open_volume
  discard_fetched
  require_room "$@"
  open_repository
  mkdir -p "$WORK/fetching" "$WORK/ready" || fail "$VOLUME cannot be written"
  is_filling=1
  for item in "$@"; do
    fetch_one "$item" || { discard_fetched; return; }
  done
}

task_swap() {
  open_volume
  for item in "$@"; do
    folder=\${item%%:*}
    [ -d "$WORK/ready/$folder" ] && [ -f "$WORK/ready/marks/$folder" ] || fail "$(claim_of "$folder"): the restored files are gone"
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
