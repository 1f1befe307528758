package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

const (
	procMagic    = 0x9fa0
	readOnlyFlag = 1
)

// File systems without a disk behind them.
var harmless = []string{"tmpfs", "proc", "sysfs", "devpts", "cgroup", "bpf"}

// guard runs its arguments only where they cannot harm the computer. When machined ends it unmounts every disk that it sees, which can
// make the computer's root read-only; and machined and the kubelet write kernel settings that all namespaces share.
func guard(args []string) error {
	if len(args) == 0 {
		return errors.New("name the program to start")
	}
	if err := errors.Join(checkMounts(), checkKernelSettings()); err != nil {
		return fmt.Errorf("refusing to start %s:\n%w", args[0], err)
	}
	return syscall.Exec(args[0], args, os.Environ())
}

func checkMounts() error {
	table, err := os.ReadFile("/proc/self/mounts")
	if err != nil {
		return err
	}
	var problems []error
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		source, target, kind, options := fields[0], fields[1], fields[2], strings.Split(fields[3], ",")
		if strings.HasPrefix(source, "/dev/") || !slices.Contains(harmless, kind) {
			problems = append(problems, fmt.Errorf("a real mount is visible: %s on %s (%s)", source, target, kind))
		} else if kind == "sysfs" && !slices.Contains(options, "ro") {
			problems = append(problems, fmt.Errorf("kernel settings are writable: %s", target))
		}
	}
	return errors.Join(problems...)
}

// checkKernelSettings passes a setting that is covered by a plain file: a write to it goes nowhere.
func checkKernelSettings() error {
	var problems []error
	for _, shared := range sharedSettings() {
		problems = append(problems, filepath.WalkDir(shared, func(path string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			var found syscall.Statfs_t
			if err := syscall.Statfs(path, &found); err != nil {
				return err
			}
			if found.Type == procMagic && found.Flags&readOnlyFlag == 0 {
				return fmt.Errorf("kernel settings are writable: %s", path)
			}
			return nil
		}))
	}
	return errors.Join(problems...)
}

// sharedSettings lists what in /proc belongs to the whole computer. /proc/sys/net belongs to the network namespace.
func sharedSettings() []string {
	var paths []string
	for _, pattern := range []string{"/proc/sys/*", "/proc/sysrq-trigger", "/proc/irq", "/proc/bus"} {
		found, _ := filepath.Glob(pattern)
		paths = append(paths, found...)
	}
	return slices.DeleteFunc(paths, func(path string) bool { return path == "/proc/sys/net" })
}
