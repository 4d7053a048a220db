package docker

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/exitae337/orchestergo/runtime/fence"
)

// processesOf returns the process IDs of all processes in frozen containers. It fails unless the agent sees the processes of each.
func processesOf(all []fence.Container) (pids []int, err error) {
	for _, c := range all {
		var own []int
		if group := cmp.Or(c.V2, c.V1); group != "" {
			own, err = processesIn(group)
		} else {
			own, err = searchProcesses(c.ID)
		}
		if err != nil {
			return nil, err
		}
		if len(own) == 0 || slices.Contains(own, 0) { // 0 is one in another PID namespace
			return nil, fmt.Errorf("the agent cannot see the processes of container %.12s", c.ID)
		}
		pids = append(pids, own...)
	}
	return pids, nil
}

// processesIn returns the processes in the cgroup with that directory, and in the groups below it.
func processesIn(group string) (pids []int, err error) {
	err = filepath.WalkDir(group, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.Name() != "cgroup.procs" {
			return err
		}
		list, err := os.ReadFile(name)
		for word := range strings.FieldsSeq(string(list)) {
			pid, _ := strconv.Atoi(word)
			pids = append(pids, pid)
		}
		return err
	})
	return pids, err
}

// searchProcesses returns the processes whose cgroup path contains a container's ID. It reads /proc for each process of the machine. It
// is for an agent that has no access to the cgroups, or that is in another PID namespace than its engine.
func searchProcesses(id string) (pids []int, err error) {
	all, err := procfs.AllProcs()
	for _, p := range all {
		if inContainer(p.PID, id) { // a process that has ended was not frozen
			pids = append(pids, p.PID)
		}
	}
	return pids, err
}
