package watch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// AddOpen adds the files that the processes have open or in a shared mapping. The processes must be frozen, and [Watcher.Collect] must be
// called afterwards to learn of the files that they have already closed. AddOpen fails with [ErrOverflow] if there are more than limit
// descriptors and mappings.
func (r *Report) AddOpen(pids []int, limit int) error {
	for _, pid := range pids {
		links, err := linksOf("/proc/" + strconv.Itoa(pid))
		if err != nil && !gone(err) {
			return err
		}
		limit -= len(links)
		if limit < 0 {
			return ErrOverflow
		}
		for _, link := range links {
			if f, err := identify(unix.AT_FDCWD, link); err == nil {
				r.Files[f] = true
			} else if !gone(err) {
				return fmt.Errorf("%s: %w", link, err)
			}
		}
	}
	return nil
}

func gone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) }

// linksOf returns the links below /proc that lead to the open files and to the shared mappings of a process.
func linksOf(process string) (links []string, err error) {
	process, maps, err := liveThread(process)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(maps) {
		span, rest, _ := strings.Cut(line, " ")
		if len(rest) < 4 || rest[3] != 's' { // any shared mapping counts: a read-only one may have been writable
			continue
		}
		var from, to uint64
		if _, err := fmt.Sscanf(span, "%x-%x", &from, &to); err != nil {
			return nil, fmt.Errorf("%s/maps: %w", process, err)
		}
		// On btrfs, the device in maps differs from that of stat.
		links = append(links, fmt.Sprintf("%s/map_files/%x-%x", process, from, to))
	}
	fds, err := os.ReadDir(process + "/fd")
	for _, fd := range fds {
		links = append(links, process+"/fd/"+fd.Name())
	}
	return links, err
}

// liveThread returns the /proc directory of a running thread of a process, and the content of its file maps. That is not the main thread
// if the main thread has exited before the others.
func liveThread(process string) (dir, maps string, err error) {
	if b, err := os.ReadFile(process + "/maps"); err != nil || len(b) > 0 {
		return process, string(b), err
	}
	threads, err := os.ReadDir(process + "/task")
	for _, thread := range threads {
		dir := filepath.Join("/proc", thread.Name()) // /proc/PID/task/TID has no map_files, but /proc/TID has
		if b, err := os.ReadFile(dir + "/maps"); len(b) > 0 || err != nil && !gone(err) {
			return dir, string(b), err
		}
	}
	return process, "", err
}
