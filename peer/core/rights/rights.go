// Package rights decides what the holder of a token with the role deploy may do with jobs, tasks, volumes and secrets.
//
// A token may change, run commands in, and set the secrets of only what it could have created itself.
// [Cluster.checkNoEscalation] checks that for one version of a job, and for all jobs that a program in that version can
// gain control of. The rest of the package finds the versions to check, or decides to which project a name
// belongs.
//
// The package is pure: the caller describes the cluster.
package rights

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/exitae337/orchestergo/api"
)

// Cluster describes the jobs, volumes and secrets that exist when a request is authorized.
type Cluster struct {
	Jobs     []Job
	Volumes  map[string]Volume // the named volumes
	Secrets  map[string]string // by secret: the project recorded with it, or ""
	Projects []string          // projects known besides those of Jobs, as from tokens
	Isolated bool              // the networks of jobs are enforced
	OwnPorts []int             // ports on which agents listen, or on which commands look for one
}

// Job is a job with all versions in which its tasks may run.
type Job struct {
	// Versions has the current version first, and then those in which tasks still run or to which the job may roll
	// back.
	Versions []*api.Job
	Unknown  bool // a task may run in a version that Versions lacks
	Runs     bool // the job wants tasks
	Gone     bool // it was removed or recreated, and some of its tasks have not exited yet
}

// Volume is a named volume as engines have it.
type Volume struct {
	Project string       // the project recorded with the volume, or ""
	Foreign bool         // orch did not create it, so it may have data of other programs
	As      []api.Volume // the driver and the options that it has on each engine
}

// MayStore returns a Forbidden error unless the token may create or update a job with the given spec.
func (c *Cluster) MayStore(token api.Token, next api.Job) error {
	old := c.job(next.Name)
	var current *api.Job
	if old != nil {
		current = old.Versions[0]
		if err := token.MayHave(*current); err != nil {
			return err
		}
	}
	if err := token.MayHave(next); err != nil {
		return err
	}

	switch {
	case old == nil:
		if err := c.mayUseName(token, next.Name); err != nil {
			return err
		}
	case OnlyScales(*current, next):
		return nil
	default:
		// A token may change only a job that it could have created itself.
		if err := c.checkNoEscalation(token, old.Versions...); err != nil {
			return refuse(err, "change job "+next.Name)
		}
	}

	return cmp.Or(c.mayShare(token, &next), c.checkNoEscalation(token, &next), c.mayResolveAs(token, current, &next),
		c.mayPublish(token, current, &next),
		c.mayServe(token, &next), mayPrioritize(token, current, &next))
}

// mayPrioritize returns a Forbidden error if the write raises the job's priority above 0, which would let it preempt tasks of other
// projects. A priority that an admin has already set may be kept. The current spec is nil for a new job.
func mayPrioritize(token api.Token, current, next *api.Job) error {
	limit := 0
	if current != nil {
		limit = max(0, current.Priority)
	}
	if next.Priority <= limit {
		return nil
	}
	return api.Errorf(api.Forbidden, "token %s cannot raise the priority of job %s above %d", token.Name, next.Name, limit).
		WithHint("ask an admin to set the priority; later deploys with this token can keep it")
}

// OnlyScales reports whether two specs differ at most in their replica count. Secret versions and the origin label, which orch sets
// itself, are ignored.
func OnlyScales(old, next api.Job) bool {
	normalize := func(j api.Job) api.Job {
		j = j.Spec()
		for i := range j.Secrets {
			j.Secrets[i].Version = ""
		}
		labels := map[string]string{}
		for key, value := range j.Labels {
			if key != api.LabelOrigin {
				labels[key] = value
			}
		}
		j.Replicas, j.Labels = 0, labels
		return j
	}
	return len(normalize(old).Differs(normalize(next))) == 0
}

// MayExecIn returns a Forbidden error unless the token may run a command in a task of the job. The task argument lists the job versions
// that this task may be running.
func (c *Cluster) MayExecIn(token api.Token, job api.Job, task Job) error {
	if err := token.MayHave(job); err != nil {
		return err
	}
	if task.Unknown {
		return unknownVersion(token, job.Name)
	}
	return refuse(c.checkNoEscalation(token, task.Versions...), "run a command in this task")
}

// MaySetSecret returns a Forbidden error unless the token may change a secret's value. The value influences the jobs that use it, so the
// token must also be permitted to create those jobs.
func (c *Cluster) MaySetSecret(token api.Token, name string) error {
	if err := c.OwnsSecret(token, name); err != nil {
		return err
	}
	var consumers []*api.Job
	for _, version := range c.versions() {
		if version.UsesSecret(name) {
			consumers = append(consumers, version)
		}
	}
	return refuse(c.checkNoEscalation(token, consumers...), "set secret "+name)
}

// checkNoEscalation prevents privilege escalation. It returns a Forbidden error unless the token could have created the given job versions,
// and every job that their programs could take control of. Control spreads transitively through shared network namespaces, and from a job
// that writes a volume to the jobs that mount it.
func (c *Cluster) checkNoEscalation(token api.Token, versions ...*api.Job) error {
	// Search breadth first. The map marks visited versions, and describes how each was reached for the error message.
	queue, paths := slices.Clone(versions), map[*api.Job]string{}
	for _, version := range versions {
		paths[version] = ""
	}

	for ; len(queue) > 0; queue = queue[1:] {
		version := queue[0]
		if err := cmp.Or(token.MayUse(*version), c.mayExposeHost(token, version)); err != nil {
			return prefixed(err, paths[version])
		}
		if networkOwner := c.job(version.NetworkOf()); networkOwner != nil && networkOwner.Unknown {
			return unknownVersion(token, version.NetworkOf())
		}

		for other, link := range c.controlled(version) {
			if _, seen := paths[other]; !seen {
				queue = append(queue, other)
				paths[other] = paths[version] + link + "; "
			}
		}
	}
	return nil
}

// controlled yields the job versions that a program in the given version could take control of directly, through a shared network
// namespace or a volume. Each comes with a description of the link, for error messages.
func (c *Cluster) controlled(version *api.Job) iter.Seq2[*api.Job, string] {
	return func(yield func(*api.Job, string) bool) {
		var written []string
		for _, v := range version.Volumes {
			if v.Named() && !v.ReadOnly {
				written = append(written, c.namesOf(v)...)
			}
		}

		for _, other := range c.versions() {
			link := ""
			if other.Name == version.NetworkOf() || other.NetworkOf() == version.Name {
				link = fmt.Sprintf("job %s shares its network with %s", version.Name, other.Name)
			} else if i := slices.IndexFunc(written, func(name string) bool { return reads(other, name) }); i >= 0 {
				link = fmt.Sprintf("job %s writes to volume %s, which %s mounts", version.Name, written[i], other.Name)
			}
			if link != "" && !yield(other, link) {
				return
			}
		}
	}
}

// job returns the job of that name, or nil.
func (c *Cluster) job(name string) *Job {
	for i := range c.Jobs {
		if j := &c.Jobs[i]; !j.Gone && j.Versions[0].Name == name {
			return j
		}
	}
	return nil
}

// versions yields all versions of all jobs.
func (c *Cluster) versions() iter.Seq2[*Job, *api.Job] {
	return func(yield func(*Job, *api.Job) bool) {
		for i := range c.Jobs {
			for _, version := range c.Jobs[i].Versions {
				if !yield(&c.Jobs[i], version) {
					return
				}
			}
		}
	}
}

func unknownVersion(token api.Token, job string) error {
	return api.Errorf(api.Forbidden,
		"a task runs an older version of job %s that is unknown to this node and may exceed the permissions of token %s", job, token.Name).
		WithHint("wait until the task is replaced, or connect to another node")
}

// refuse prefixes the error with "the token cannot ACTION: ". It returns nil if the error is nil.
func refuse(err error, action string) error { return prefixed(err, "the token cannot "+action+": ") }

// prefixed returns a copy of an *api.Error with the prefix added to its detail. Other errors and nil are returned unchanged.
func prefixed(err error, prefix string) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	longer := *e
	longer.Detail = prefix + e.Detail
	return &longer
}
