// Package rights decides what the holder of a token with the role deploy may do with jobs, tasks, volumes and secrets.
//
// A token changes, enters and feeds only what it could have made itself. [Cluster.couldMake] asks that of one form of a
// job, and of all jobs that a program in that form can take over. Everything else here finds the forms to ask it of, or
// says to which project a name belongs.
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

// Cluster is what exists when a request comes.
type Cluster struct {
	Jobs     []Job
	Volumes  map[string]Volume // the named volumes
	Secrets  map[string]string // the project that each secret has noted, or ""
	Projects []string          // that are known besides those of Jobs, as from tokens
	OwnPorts []int             // on which agents listen, or commands look for one
}

// Job is a job with all that its tasks may be.
type Job struct {
	// Forms has the present specification, and then those in which tasks still run or to which the job may go back.
	Forms   []*api.Job
	Unknown bool // a task may run in a form that Forms lacks
	Runs    bool // it is to have tasks
	Gone    bool // it was removed or created anew, and some of its tasks have not ended yet
}

// Volume is a named volume as engines have it.
type Volume struct {
	Project string       // that it has noted, or ""
	Foreign bool         // orch did not make it, so it may have data of other programs
	As      []api.Volume // the driver and the options that it has on each engine
}

// MayStore returns a Forbidden error unless who may create the job next, or give the job of that name this specification.
func (c *Cluster) MayStore(who api.Token, next api.Job) error {
	old := c.job(next.Name)
	var was *api.Job
	if old != nil {
		was = old.Forms[0]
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
		if err := c.couldMake(who, old.Forms...); err != nil {
			return refuse(err, "change job "+next.Name)
		}
	}
	return cmp.Or(c.mayBorrow(who, &next), c.couldMake(who, &next), c.mayAnswer(who, was, &next), c.mayPublish(who, was, &next))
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

// MayEnter returns a Forbidden error unless who may run a command in a task of a job. Task has the forms that this one task may have.
func (c *Cluster) MayEnter(who api.Token, job api.Job, task Job) error {
	if err := who.MayHave(job); err != nil {
		return err
	}
	if task.Unknown {
		return unknownForm(who, job.Name)
	}
	return refuse(c.couldMake(who, task.Forms...), "run a command in this task")
}

// MaySetSecret returns a Forbidden error unless who may give a secret another value, and so feed the jobs that use it.
func (c *Cluster) MaySetSecret(who api.Token, name string) error {
	if err := c.OwnsSecret(who, name); err != nil {
		return err
	}
	var fed []*api.Job
	for _, form := range c.forms() {
		if form.UsesSecret(name) {
			fed = append(fed, form)
		}
	}
	return refuse(c.couldMake(who, fed...), "set secret "+name)
}

// couldMake returns a Forbidden error unless who could have made all that programs in these forms can take over: the forms
// themselves, the jobs with which they share a network, those that mount a volume to which they write, and so on from there.
func (c *Cluster) couldMake(who api.Token, forms ...*api.Job) error {
	queue, way := slices.Clone(forms), map[*api.Job]string{}
	for _, form := range forms {
		way[form] = ""
	}
	for ; len(queue) > 0; queue = queue[1:] {
		form := queue[0]
		if err := cmp.Or(who.MayUse(*form), c.mayShow(who, form)); err != nil {
			return prefixed(err, way[form])
		}
		if lender := c.job(form.NetworkOf()); lender != nil && lender.Unknown {
			return unknownForm(who, form.NetworkOf())
		}
		for other, how := range c.reached(form) {
			if _, seen := way[other]; !seen {
				queue, way[other] = append(queue, other), way[form]+how+"; "
			}
		}
	}
	return nil
}

// reached yields the forms that a program in this form can take over directly, each with the words for how.
func (c *Cluster) reached(form *api.Job) iter.Seq2[*api.Job, string] {
	return func(yield func(*api.Job, string) bool) {
		var written []string
		for _, v := range form.Volumes {
			if v.Named() && !v.ReadOnly {
				written = append(written, c.namesOf(v)...)
			}
		}
		for _, other := range c.forms() {
			how := ""
			if other.Name == form.NetworkOf() || other.NetworkOf() == form.Name {
				how = fmt.Sprintf("job %s shares its network with %s", form.Name, other.Name)
			} else if i := slices.IndexFunc(written, func(name string) bool { return reads(other, name) }); i >= 0 {
				how = fmt.Sprintf("job %s writes to volume %s, which %s mounts", form.Name, written[i], other.Name)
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
		if j := &c.Jobs[i]; !j.Gone && j.Forms[0].Name == name {
			return j
		}
	}
	return nil
}

// forms yields all forms of all jobs.
func (c *Cluster) forms() iter.Seq2[*Job, *api.Job] {
	return func(yield func(*Job, *api.Job) bool) {
		for i := range c.Jobs {
			for _, form := range c.Jobs[i].Forms {
				if !yield(&c.Jobs[i], form) {
					return
				}
			}
		}
	}
}

func unknownForm(who api.Token, job string) error {
	return api.Errorf(api.Forbidden, "a task of job %s runs in an earlier form that this node does not know, and that may have more than token %s allows", job, who.Name).
		WithHint("wait until the task is replaced, or ask another node")
}

// refuse returns err as the reason why the token cannot do something, or nil if err is.
func refuse(err error, what string) error { return prefixed(err, "the token cannot "+what+": ") }

// prefixed returns a refusal with words before its detail, or nil if err is.
func prefixed(err error, words string) error {
	var e *api.Error
	if !errors.As(err, &e) {
		return err
	}
	longer := *e
	longer.Detail = words + e.Detail
	return &longer
}
