// Package rights decides what the holder of a token with the role deploy may do with jobs, tasks, volumes and secrets.
//
// A token may change, run commands in, and set the secrets of only what it could have created itself.
// [Cluster.couldMake] checks that for one version of a job, and for all jobs that a program in that version can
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
	Gone     bool // it was removed or created anew, and some of its tasks have not ended yet
}

// Volume is a named volume as engines have it.
type Volume struct {
	Project string       // the project recorded with the volume, or ""
	Foreign bool         // orch did not make it, so it may have data of other programs
	As      []api.Volume // the driver and the options that it has on each engine
}

// MayStore returns a Forbidden error unless the token who may create the job next, or update the job of that name
// to it.
func (c *Cluster) MayStore(who api.Token, next api.Job) error {
	old := c.job(next.Name)
	var was *api.Job
	if old != nil {
		was = old.Versions[0]
		if err := who.MayHave(*was); err != nil {
			return err
		}
	}
	if err := who.MayHave(next); err != nil {
		return err
	}

	switch {
	case old == nil:
		if err := c.mayName(who, next.Name); err != nil {
			return err
		}
	case OnlyScales(*was, next):
		return nil
	default:
		if err := c.couldMake(who, old.Versions...); err != nil {
			return refuse(err, "change job "+next.Name)
		}
	}

	return cmp.Or(c.mayShare(who, &next), c.couldMake(who, &next), c.mayResolveAs(who, was, &next), c.mayPublish(who, was, &next),
		c.mayServe(who, &next), mayPrioritize(who, was, &next))
}

// mayPrioritize returns a Forbidden error if next raises the priority of the job above 0, with which it could stop the tasks of other
// projects. It may keep what an admin has given to was, the job so far or nil.
func mayPrioritize(who api.Token, was, next *api.Job) error {
	limit := 0
	if was != nil {
		limit = max(0, was.Priority)
	}
	if next.Priority <= limit {
		return nil
	}
	return api.Errorf(api.Forbidden, "token %s cannot raise the priority of job %s above %d", who.Name, next.Name, limit).
		WithHint("ask an admin to set the priority; later deploys with this token can keep it")
}

// OnlyScales reports whether next differs from old in no more than the number of its tasks, and what orch itself notes in a job.
func OnlyScales(old, next api.Job) bool {
	bare := func(j api.Job) api.Job {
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
	return len(bare(old).Differs(bare(next))) == 0
}

// MayEnter returns a Forbidden error unless the token who may run a command in a task of job. task has the
// versions in which this one task may run.
func (c *Cluster) MayEnter(who api.Token, job api.Job, task Job) error {
	if err := who.MayHave(job); err != nil {
		return err
	}
	if task.Unknown {
		return unknownVersion(who, job.Name)
	}
	return refuse(c.couldMake(who, task.Versions...), "run a command in this task")
}

// MaySetSecret returns a Forbidden error unless the token who may change the value of a secret, and so influence
// the jobs that use it.
func (c *Cluster) MaySetSecret(who api.Token, name string) error {
	if err := c.OwnsSecret(who, name); err != nil {
		return err
	}
	var fed []*api.Job
	for _, version := range c.versions() {
		if version.UsesSecret(name) {
			fed = append(fed, version)
		}
	}
	return refuse(c.couldMake(who, fed...), "set secret "+name)
}

// couldMake returns a Forbidden error unless the token who could have created all that programs in these job
// versions can gain control of: the versions themselves, the jobs with which they share a network namespace, those
// that mount a volume to which they write, and so on transitively.
func (c *Cluster) couldMake(who api.Token, versions ...*api.Job) error {
	queue, way := slices.Clone(versions), map[*api.Job]string{}
	for _, version := range versions {
		way[version] = ""
	}

	for ; len(queue) > 0; queue = queue[1:] {
		version := queue[0]
		if err := cmp.Or(who.MayUse(*version), c.mayExposeHost(who, version)); err != nil {
			return prefixed(err, way[version])
		}
		if networkOwner := c.job(version.NetworkOf()); networkOwner != nil && networkOwner.Unknown {
			return unknownVersion(who, version.NetworkOf())
		}

		for other, how := range c.controlled(version) {
			if _, seen := way[other]; !seen {
				queue = append(queue, other)
				way[other] = way[version] + how + "; "
			}
		}
	}
	return nil
}

// controlled yields the job versions that a program in this version can gain control of directly, through a shared
// network namespace or a volume. Each comes with a description of the way, for error messages.
func (c *Cluster) controlled(version *api.Job) iter.Seq2[*api.Job, string] {
	return func(yield func(*api.Job, string) bool) {
		var written []string
		for _, v := range version.Volumes {
			if v.Named() && !v.ReadOnly {
				written = append(written, c.namesOf(v)...)
			}
		}

		for _, other := range c.versions() {
			how := ""
			if other.Name == version.NetworkOf() || other.NetworkOf() == version.Name {
				how = fmt.Sprintf("job %s shares its network with %s", version.Name, other.Name)
			} else if i := slices.IndexFunc(written, func(name string) bool { return reads(other, name) }); i >= 0 {
				how = fmt.Sprintf("job %s writes to volume %s, which %s mounts", version.Name, written[i], other.Name)
			}
			if how != "" && !yield(other, how) {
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

func unknownVersion(who api.Token, job string) error {
	return api.Errorf(api.Forbidden,
		"a task runs an older version of job %s that is unknown to this node and may exceed the permissions of token %s", job, who.Name).
		WithHint("wait until the task is replaced, or connect to another node")
}

// refuse prefixes err with "the token cannot WHAT: ". It returns nil if err is nil.
func refuse(err error, what string) error { return prefixed(err, "the token cannot "+what+": ") }

// prefixed returns a copy of an *api.Error with words before its detail. It returns other errors, and nil, as they
// are.
func prefixed(err error, words string) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	longer := *e
	longer.Detail = words + e.Detail
	return &longer
}
