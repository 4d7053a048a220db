package lab

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/procfs"
)

// processes returns the processes that name dir in their environment or arguments. Processes that have ended or
// that we may not read are left out.
func processes(dir string) ([]process, error) {
	table, err := procfs.AllProcs()
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	named := func(word string) bool { return strings.Contains(word, dir) }
	var all []process
	for _, p := range table {
		env, err := p.Environ()
		if err != nil || len(env) == 0 { // a kernel thread has none
			continue
		}
		args, err := p.CmdLine()
		if err != nil || len(args) == 0 || !slices.ContainsFunc(env, named) && !slices.ContainsFunc(args, named) { // a zombie has none
			continue
		}
		if stat, err := p.Stat(); err == nil && !ended(stat) {
			all = append(all, process{pid: p.PID, group: stat.PGRP, started: fmt.Sprint(stat.Starttime), args: args, env: env})
		}
	}
	return all, nil
}

func ended(stat procfs.ProcStat) bool { return strings.Contains("ZX", stat.State) }

// runs reports whether the process with this ID and start time still runs.
func runs(pid int, started string) bool {
	stat, err := statOf(pid)
	return err == nil && !ended(stat) && fmt.Sprint(stat.Starttime) == started
}

func statOf(pid int) (procfs.ProcStat, error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return procfs.ProcStat{}, err
	}
	return p.Stat()
}
