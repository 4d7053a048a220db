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
	total := 0
	for _, pid := range pids {
		links, err := linksOf("/proc/" + strconv.Itoa(pid))
		if err != nil && !isGone(err) {
			return err
		}

		total += len(links)
		if total > limit {
			return ErrOverflow
		}
		if err := r.addLinkTargets(links); err != nil {
			return err
		}
	}
	return nil
}

// addLinkTargets adds the files that links in /proc lead to. It skips links that have vanished.
func (r *Report) addLinkTargets(links []string) error {
	for _, link := range links {
		file, err := identify(unix.AT_FDCWD, link)
		if isGone(err) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", link, err)
		}
		r.Files[file] = true
	}
	return nil
}

func isGone(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) }

// linksOf returns the links below /proc that lead to the open files and to the shared mappings of a process.
func linksOf(processDir string) ([]string, error) {
	threadDir, mappings, err := liveThread(processDir)
	if err != nil {
		return nil, err
	}
	links, err := sharedMappingLinks(threadDir, mappings)
	if err != nil {
		return nil, err
	}

	// After an error, ReadDir still returns the entries that it has read.
	fds, err := os.ReadDir(threadDir + "/fd")
	for _, fd := range fds {
		links = append(links, threadDir+"/fd/"+fd.Name())
	}
	return links, err
}

// sharedMappingLinks parses the content of /proc/PID/maps, and returns the link in map_files for each shared mapping.
// The device numbers in maps cannot be used instead, because on btrfs they differ from those of stat.
func sharedMappingLinks(threadDir, mappings string) ([]string, error) {
	var links []string
	for line := range strings.Lines(mappings) {
		// A line starts like "7f00-7f10 rw-s". Read-only mappings count too, since they may have been writable.
		addresses, permissions, _ := strings.Cut(line, " ")
		isShared := len(permissions) >= 4 && permissions[3] == 's'
		if !isShared {
			continue
		}

		var start, end uint64
		if _, err := fmt.Sscanf(addresses, "%x-%x", &start, &end); err != nil {
			return nil, fmt.Errorf("%s/maps: %w", threadDir, err)
		}
		links = append(links, fmt.Sprintf("%s/map_files/%x-%x", threadDir, start, end))
	}
	return links, nil
}

// liveThread returns the /proc directory of a running thread of a process, and the content of its maps file.
func liveThread(processDir string) (dir, mappings string, err error) {
	content, err := os.ReadFile(processDir + "/maps")
	if err != nil {
		return "", "", err
	}
	if len(content) > 0 {
		return processDir, string(content), nil
	}

	// The main thread has exited, so look for another thread.
	threads, listErr := os.ReadDir(processDir + "/task")
	for _, thread := range threads {
		threadDir := filepath.Join("/proc", thread.Name()) // /proc/PID/task/TID has no map_files, but /proc/TID has
		content, err := os.ReadFile(threadDir + "/maps")
		if len(content) > 0 {
			return threadDir, string(content), err
		}
		if err != nil && !isGone(err) {
			return "", "", err
		}
	}
	return processDir, "", listErr
}
