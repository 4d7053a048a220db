package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/docker/docker/client"

	"github.com/exitae337/orchestergo/api"
)

// Proc is a process of a task, from the process table. The process driver gives each attempt
// a directory, and names it in the environment of the attempt's processes. So all processes
// with the same Dir are one instance of the task.
type Proc struct {
	PID     int
	Group   int
	Dir     string     // the attempt's directory
	Node    api.NodeID // the node that started it
	Task    string     // "web.3"
	Epoch   uint64
	Started string // start time; it differs between two processes that had the same ID
	Env     []string
}

// A process is an entry of the process table.
type process struct {
	pid     int
	group   int
	started string
	args    []string
	env     []string
}

// procsIn returns the processes of tasks whose directory is below dir, in the order of their
// IDs. There was a moment at which all of them ran: those that ended while the table was read
// are left out. Otherwise two attempts that followed each other could seem to run at once.
func procsIn(dir string) ([]Proc, error) {
	all, err := processes(dir)
	if err != nil {
		return nil, err
	}
	var found []Proc
	for _, p := range all {
		if q, ok := taskProc(p); ok && below(q.Dir, dir) {
			found = append(found, q)
		}
	}
	found = slices.DeleteFunc(found, func(p Proc) bool { return !runs(p.PID, p.Started) })
	slices.SortFunc(found, func(a, b Proc) int { return a.PID - b.PID })
	return found, nil
}

// taskProc reads the variables that the process driver sets. It returns false if the process
// is not of a task.
func taskProc(p process) (Proc, bool) {
	q := Proc{PID: p.pid, Group: p.group, Started: p.started, Env: p.env}
	for _, v := range p.env {
		name, value, _ := strings.Cut(v, "=")
		switch name {
		case "ORCH_DIR":
			q.Dir = value
		case "ORCH_NODE":
			q.Node = api.NodeID(value)
		case "ORCH_TASK":
			q.Task = value
		case "ORCH_EPOCH":
			q.Epoch, _ = strconv.ParseUint(value, 10, 64) // on an error it is 0, which no epoch is
		}
	}
	return q, q.Dir != ""
}

// agentsIn returns the process IDs of agents whose data directory is below dir.
func agentsIn(dir string) ([]int, error) {
	all, err := processes(dir)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, p := range all {
		if p.isAgentIn(dir) {
			pids = append(pids, p.pid)
		}
	}
	return pids, nil
}

// isAgentIn reports whether p is an agent whose data directory is below dir.
func (p process) isAgentIn(dir string) bool {
	for i, word := range p.args {
		if word == "--data-dir" && i+1 < len(p.args) && below(p.args[i+1], dir) {
			return true
		}
	}
	return false
}

// below reports whether path is inside dir.
func below(path, dir string) bool {
	return strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

// sweep kills the agents and tasks below dir and removes their containers from the engines. It
// returns how many there were, once none is left.
func sweep(ctx context.Context, dir string, engines []*client.Client) (int, error) {
	agents, err := sweepUntil(ctx, func() ([]int, error) { return agentsIn(dir) })
	if err != nil {
		return agents, fmt.Errorf("stop the agents in %s: %w", dir, err)
	}
	tasks, err := sweepUntil(ctx, func() ([]int, error) { return taskPIDs(dir) })
	if err != nil {
		return agents + tasks, fmt.Errorf("stop the tasks in %s: %w", dir, err)
	}
	if len(engines) == 0 {
		return agents + tasks, nil
	}
	containers, err := sweepContainers(ctx, engines, dir)
	if err == nil {
		err = sweepNetworks(ctx, engines, dir)
	}
	if err != nil {
		err = fmt.Errorf("stop the containers of %s: %w", dir, err)
	}
	return agents + tasks + containers, err
}

// taskPIDs returns the process IDs of the tasks below dir.
func taskPIDs(dir string) ([]int, error) {
	procs, err := procsIn(dir)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, p := range procs {
		pids = append(pids, p.PID)
	}
	return pids, nil
}

// sweepUntil kills the processes that list finds until it has found none twice: a process that
// is just calling exec can be missed once.
func sweepUntil(ctx context.Context, list func() ([]int, error)) (killed int, err error) {
	seen := map[int]bool{}
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for quiet := 0; quiet < 2; {
		pids, err := list()
		if err != nil {
			return len(seen), err
		}
		quiet++
		for _, pid := range pids {
			quiet = 0
			seen[pid] = true
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
				return len(seen), fmt.Errorf("kill %d: %w", pid, err)
			}
		}
		select {
		case <-ctx.Done():
			if quiet == 0 {
				return len(seen), fmt.Errorf("processes are left: %v", pids)
			}
			return len(seen), ctx.Err()
		case <-tick.C:
		}
	}
	return len(seen), nil
}

// killGroup kills the process group of pid, unless that is our own.
func killGroup(pid int) {
	group, err := syscall.Getpgid(pid)
	if err != nil || group <= 1 || group == syscall.Getpgrp() || pid == os.Getpid() {
		return
	}
	_ = syscall.Kill(-group, syscall.SIGKILL) // it fails if the group is gone
}
