package api

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// The labels with which orch deploy keeps track of pre_start. Each step of it is a batch job that is removed once all have succeeded.
const (
	// LabelPreStart is on a service, and has a hash of the steps that ran before this version of it.
	LabelPreStart = "orch.pre-start"
	// LabelPreStartOf is on the job of a step, and names the job of its service.
	LabelPreStartOf = "orch.pre-start.of"
	// LabelPreStartStops is on the job of a step for which the service is stopped, and has the generation of the stopped service.
	LabelPreStartStops = "orch.pre-start.stops"
)

// maxHooks is how many hooks of one kind a job can have.
const maxHooks = 32

// A Hook is a command that the node runs in a task, after it has started the task or before it stops it.
type Hook struct {
	Command    []string          `json:"command"`               // the program and its arguments
	Env        map[string]string `json:"env,omitempty"`         // more variables, besides those of the task
	User       string            `json:"user,omitempty"`        // a user of the container, or UID:GID; empty for that of the task
	WorkingDir string            `json:"working_dir,omitempty"` // an absolute path; empty for the directory of the task
	Privileged bool              `json:"privileged,omitempty"`  // all capabilities; only on nodes that allow privileged containers
}

// Exec returns the command that runs h.
func (h Hook) Exec() Exec {
	return Exec{Command: h.Command, Env: h.Env, User: h.User, Workdir: h.WorkingDir, Privileged: h.Privileged}
}

// spec returns a copy of h that shares nothing with it, with nil for an empty map.
func (h Hook) spec() Hook {
	h.Command = slices.Clone(h.Command)
	h.Env = maps.Clone(mapOrNil(h.Env))
	return h
}

// hidden returns h with [Hidden] for the values of its variables.
func (h Hook) hidden() Hook {
	h.Env = hideValues(h.Env)
	return h
}

// hasPrivilegedHook reports whether a hook of j runs with all capabilities.
func (j Job) hasPrivilegedHook() bool {
	privileged := func(h Hook) bool { return h.Privileged }
	return slices.ContainsFunc(j.PostStart, privileged) || slices.ContainsFunc(j.PreStop, privileged)
}

// validateHooks checks the hooks that j has in the field of that name.
func (j Job) validateHooks(bad *fieldErrors, field string, hooks []Hook) {
	bad.atMost(field, len(hooks), maxHooks)
	for i, h := range hooks {
		at := fmt.Sprintf("%s/%d", field, i)
		var wrong *Error
		if errors.As(h.Exec().Validate(), &wrong) {
			for _, f := range wrong.Fields {
				pointer := strings.Replace(f.Pointer, "#/workdir", "#/working_dir", 1)
				bad.add(at+strings.TrimPrefix(pointer, "#"), "%s", f.Detail)
			}
		}
		if !userName.MatchString(h.User) {
			bad.add(at+"/user", "invalid user %.80q: expected a name or ID, such as root or 1000:1000", h.User)
		}
		if j.Driver == "process" && (h.User != "" || h.Privileged) {
			bad.add(at, "the process driver runs hooks as its own user: remove user and privileged")
		}
	}
}
