package api

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Labels that orch deploy uses to track pre_start steps. Each step runs as a batch job, which is removed once all steps have succeeded.
const (
	// LabelPreStart is set on a service. Its value is a hash of the steps that ran before this version of the service.
	LabelPreStart = "orch.pre-start"
	// LabelPreStartOf is set on a step's job. Its value is the job name of the step's service.
	LabelPreStartOf = "orch.pre-start.of"
	// LabelPreStartStops is set on a step's job if the service is stopped for the step. Its value is the stopped service's generation.
	LabelPreStartStops = "orch.pre-start.stops"
)

// maxHooks is the maximum number of hooks of each kind in a job.
const maxHooks = 32

// A Hook is a command that the node runs in a task after starting it or before stopping it.
type Hook struct {
	Command    []string          `json:"command"`               // the program and its arguments
	Env        map[string]string `json:"env,omitempty"`         // environment variables to add to the task's environment
	User       string            `json:"user,omitempty"`        // a user in the container, or UID:GID; defaults to the task's user
	WorkingDir string            `json:"working_dir,omitempty"` // an absolute path; defaults to the task's working directory
	Privileged bool              `json:"privileged,omitempty"`  // run with all capabilities; the node must allow privileged containers
}

// Exec returns the command that runs h.
func (h Hook) Exec() Exec {
	return Exec{Command: h.Command, Env: h.Env, User: h.User, Workdir: h.WorkingDir, Privileged: h.Privileged}
}

// spec returns a deep copy of h in which an empty Env is nil.
func (h Hook) spec() Hook {
	h.Command = slices.Clone(h.Command)
	h.Env = maps.Clone(mapOrNil(h.Env))
	return h
}

// hidden returns h with the values of its environment variables replaced by [Hidden].
func (h Hook) hidden() Hook {
	h.Env = hideValues(h.Env)
	return h
}

// hasPrivilegedHook reports whether a hook of j runs with all capabilities.
func (j Job) hasPrivilegedHook() bool {
	privileged := func(h Hook) bool { return h.Privileged }
	return slices.ContainsFunc(j.PostStart, privileged) || slices.ContainsFunc(j.PreStop, privileged)
}

// validateHooks validates the hooks in the named field of j.
func (j Job) validateHooks(bad *fieldErrors, field string, hooks []Hook) {
	bad.atMost(field, len(hooks), maxHooks)
	for i, h := range hooks {
		at := fmt.Sprintf("%s/%d", field, i)
		if wrong, ok := errors.AsType[*Error](h.Exec().Validate()); ok {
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
