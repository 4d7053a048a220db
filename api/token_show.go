package api

import (
	"maps"
	"slices"
	"strings"
)

// Hidden stands for a value that the reader may not see.
const Hidden = "(hidden)"

// Show returns j as the holder of t may see it. Unless t has the job, the values of its variables and the options of its
// volumes, which can have a password, are [Hidden]. It shares nothing that it changes with j.
func (t Token) Show(j Job) Job {
	if t.Has(j) {
		return j
	}
	j.Env = hideValues(j.Env)
	j.Volumes = ShowVolumes(j.Volumes)
	return j
}

// ShowVolumes returns a copy of volumes in which the values of the options are [Hidden].
func ShowVolumes(volumes []Volume) []Volume {
	if volumes == nil {
		return nil
	}
	out := make([]Volume, len(volumes))
	for i, v := range volumes {
		v.Options = hideValues(v.Options)
		out[i] = v
	}
	return out
}

func hideValues(m map[string]string) map[string]string {
	out := maps.Clone(m)
	for key := range out {
		out[key] = Hidden
	}
	return out
}

// MayHave returns a Forbidden error unless the holder of t may change j or look inside it.
func (t Token) MayHave(j Job) error {
	if t.Has(j) {
		return nil
	}
	if t.Role != DeployRole {
		return t.Refuse("changes to job " + j.Name)
	}
	where := "has no project"
	if p := j.Project(); p != "" {
		where = "belongs to project " + p
	}
	return Errorf(Forbidden, "job %s %s, and token %s is for %s", j.Name, where, t.Name, strings.Join(t.Projects, ", ")).
		WithHint("the label %s says to which project a job belongs; orch deploy sets it, and so does orch run --project", LabelProject)
}

// Refuse returns the error that the role of t does not allow something.
func (t Token) Refuse(what string) error {
	return Errorf(Forbidden, "token %s has the role %s, which does not allow %s", t.Name, t.Role, what).
		WithHint("ask an admin of the cluster to do it, or for a token with another role (orch api-token create)")
}

// MayUse returns a Forbidden error if the tasks of j would have more of their nodes than t allows.
func (t Token) MayUse(j Job) error {
	needs := j.Access().Needs()
	if j.Driver == AllowProcess {
		needs = []string{AllowProcess}
	}
	needs = slices.DeleteFunc(needs, func(what string) bool { return what == NoNetworkVolumes || slices.Contains(t.Allow, what) })
	if t.Role == AdminRole || len(needs) == 0 {
		return nil
	}
	list := strings.Join(needs, ",")
	return Errorf(Forbidden, "job %s needs %s, with which it could become root on a node, and token %s does not allow that", j.Name, list, t.Name).
		WithHint("an admin can run the job, or create a token with --allow %s", list)
}

// MayExec returns a Forbidden error if t does not allow the command, whatever the job.
func (t Token) MayExec(e Exec) error {
	if t.Role == AdminRole || !e.Privileged || slices.Contains(t.Allow, AllowPrivileged) {
		return nil
	}
	return Errorf(Forbidden, "token %s does not allow privileged commands", t.Name).WithHint("leave out --privileged")
}
