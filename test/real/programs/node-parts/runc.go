package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const realRunc = "/usr/libexec/runc"

// As start-node.sh drops them from the node.
var droppedCapabilities = []any{"CAP_SYS_RESOURCE", "CAP_SYS_TIME", "CAP_SYS_MODULE", "CAP_SYS_RAWIO", "CAP_SYSLOG"}

type object = map[string]any

// runc takes out of a container's spec what the node may not grant, and keeps the computer's kernel settings read-only in it: a privileged
// container gets a fresh, writable /proc and /sys. Then it runs the real runc.
func runc(args []string) error {
	if slices.Contains(args, "create") || slices.Contains(args, "run") {
		if err := editJSON(filepath.Join(valueOf(args, "--bundle"), "config.json"), confine); err != nil {
			return err
		}
	} else if file := valueOf(args, "--process"); file != "" {
		if err := editJSON(file, limitProcess); err != nil {
			return err
		}
	}
	return syscall.Exec(realRunc, append([]string{"runc"}, args...), os.Environ())
}

func confine(spec object) {
	if process, ok := spec["process"].(object); ok {
		limitProcess(process)
	}
	linux := spec["linux"].(object)
	readOnly, _ := linux["readonlyPaths"].([]any)
	for _, path := range sharedSettings() {
		readOnly = append(readOnly, path)
	}
	linux["readonlyPaths"] = readOnly

	mounts, _ := spec["mounts"].([]any)
	for _, entry := range mounts {
		mount := entry.(object)
		options, _ := mount["options"].([]any)
		source, _ := mount["source"].(string)
		if mount["type"] == "sysfs" || source == "/sys" {
			// If it were shared, the cgroups below it would propagate back, and each start of the kubelet would double the node's mounts.
			mount["options"] = append(without(options, "rw"), "ro", "rprivate")
		} else if slices.Contains(sharedSettings(), source) {
			// Cilium's agent mounts /proc/sys/kernel in order to write to it.
			mount["options"] = append(without(options, "rw"), "ro")
		} else if strings.TrimSuffix(source, "/") == "/sys/fs/cgroup" {
			// With cgroup v1 each controller is a mount of its own.
			mount["options"] = append(without(options, "bind"), "rbind")
		}
	}
}

func limitProcess(process object) {
	if score, ok := process["oomScoreAdj"].(json.Number); ok && strings.HasPrefix(score.String(), "-") {
		delete(process, "oomScoreAdj")
	}
	delete(process, "rlimits")
	sets, _ := process["capabilities"].(object)
	for name, set := range sets {
		capabilities, _ := set.([]any)
		sets[name] = without(capabilities, droppedCapabilities...)
	}
}

func without(list []any, unwanted ...any) []any {
	return slices.DeleteFunc(list, func(entry any) bool { return slices.Contains(unwanted, entry) })
}

func valueOf(args []string, flag string) string {
	if at := slices.Index(args, flag); at >= 0 && at+1 < len(args) {
		return args[at+1]
	}
	return ""
}

func editJSON(file string, edit func(object)) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	var value object
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&value); err != nil {
		return err
	}
	edit(value)
	if text, err = json.Marshal(value); err != nil {
		return err
	}
	return os.WriteFile(file, text, 0o600)
}
