package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// Package rights decides what a token may do. This file describes the table to it.

// permitted returns a Forbidden error if the holder of the token of ch may not give the job old the specification next. Old is
// nil if there is no such job. Stop, restart, scale and remove bring no specification, and need only the project.
func (e *Editor) permitted(ch Change, old *record.Job, next *api.Job) error {
	switch who := ch.By; {
	case who == nil || who.Role == api.AdminRole:
	case ch.wants != nil:
		all := e.Index.rights()
		all.OwnPorts = e.OwnPorts
		for _, name := range ch.Found {
			if !e.Index.knowsVolume(name) { // else a task has made it since the engines were asked
				all.Volumes[name] = rights.Volume{Foreign: true}
			}
		}
		return all.MayStore(*who, *next)
	case old != nil && !old.Removed:
		return who.MayHave(old.Spec)
	}
	return nil
}

// asked returns the specification that ch wants for the job old, as far as that is known before a registry was asked.
func (ch Change) asked(old *record.Job) *api.Job {
	if ch.wants == nil || old == nil || old.Removed {
		return ch.wants
	}
	spec := ch.Options.Replacing(old.Spec, *ch.wants)
	spec.Digest, spec.Schedule = old.Spec.Digest, record.SundayAsZero(spec.Schedule)
	return &spec
}

// Rights describes the cluster for decisions about tokens.
func (w *World) Rights() *rights.Cluster { return w.index.rights() }

// MayEnter returns a Forbidden error unless who may run a command in the attempt with that epoch at slot k.
func (w *World) MayEnter(who api.Token, k record.SlotKey, epoch uint64) error {
	j, a := w.index.jobs[k.Job], w.index.slot(k)
	if j == nil || a == nil {
		return JobNotFound(k.Job)
	}
	var hashes []string
	if a.Epoch() == epoch || a.Ran() == epoch {
		hashes = append(hashes, a.Hash)
	}
	if e := a.Earlier; e != nil && e.Epoch == epoch {
		hashes = append(hashes, e.Hash)
	}
	task := w.index.formsWith(j, k.Incarnation, hashes)
	task.Unknown = task.Unknown || len(hashes) == 0
	return w.Rights().MayEnter(who, j.Spec, task)
}

// UnknownVolumes lists the named volumes of spec that the table has no record of, and that no job mounts.
func (w *World) UnknownVolumes(spec api.Job) (names []string) {
	for i := range min(max(spec.Replicas, 1), 16) { // the node of each task checks again, see confine
		for _, v := range spec.NamedVolumes(i) {
			if !slices.Contains(names, v.Source) && !w.index.knowsVolume(v.Source) && len(w.index.jobsWith(v.Source)) == 0 {
				names = append(names, v.Source)
			}
		}
	}
	return names
}

// knowsVolume reports whether the table has a record of a volume that orch has made or tasks use, even if that is removed.
func (x *index) knowsVolume(name string) bool {
	for k, v := range x.copies {
		if k.Name == name && (!v.Removed || v.Incarnation != 0) {
			return true
		}
	}
	return false
}

func (x *index) rights() *rights.Cluster {
	all := &rights.Cluster{Volumes: map[string]rights.Volume{}, Secrets: map[string]string{}}
	for _, name := range slices.Sorted(maps.Keys(x.jobs)) {
		all.Jobs = append(all.Jobs, x.livesOf(x.jobs[name])...)
	}
	for name, copies := range x.volumes {
		v := rights.Volume{Project: x.projectOfVolume(name)}
		for _, c := range copies {
			v.Foreign = v.Foreign || c.Incarnation == 0 && !c.MayBeEmpty
			v.As = append(v.As, api.Volume{Type: "volume", Driver: c.Driver, Options: c.Options})
		}
		all.Volumes[name], all.Projects = v, append(all.Projects, v.Project)
	}
	for name, s := range x.secrets {
		if !s.Removed {
			all.Secrets[name], all.Projects = s.Project, append(all.Projects, s.Project)
		}
	}
	for _, t := range x.tokens {
		if !t.Removed {
			all.Projects = append(all.Projects, t.Projects...)
		}
	}
	slices.Sort(all.Projects)
	all.Projects = slices.DeleteFunc(slices.Compact(all.Projects), func(p string) bool { return p == "" })
	return all
}

// livesOf describes a job unless it is removed, and then each of its ended lives that may still have a task.
func (x *index) livesOf(j *record.Job) (out []rights.Job) {
	hashes := map[int64][]string{}
	for k, a := range x.slots[j.Spec.Name] {
		if !a.State.Final() {
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Hash)
		}
		if k.Incarnation != j.Incarnation() || j.Removed && a.State.Final() {
			continue
		}
		if a.Earlier != nil { // it can start again, also after a stop
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Earlier.Hash)
		}
		if a.Replaces != "" { // the job goes back to that if the task fails
			hashes[k.Incarnation] = append(hashes[k.Incarnation], a.Replaces)
		}
	}
	if !j.Removed {
		now := x.formsWith(j, j.Incarnation(), hashes[j.Incarnation()])
		now.Forms, now.Runs = slices.Compact(append([]*api.Job{&j.Spec}, now.Forms...)), j.ShouldRun()
		out = append(out, now)
		delete(hashes, j.Incarnation())
	}
	for _, life := range slices.Sorted(maps.Keys(hashes)) {
		if ended := x.formsWith(j, life, hashes[life]); len(ended.Forms) > 0 {
			ended.Gone = true
			out = append(out, ended)
		}
	}
	return out
}

// restartsKnown is for how many restarts back the template hash of a specification is looked for.
const restartsKnown = 16

// formsWith returns the specifications that tasks of one life of j may have if they have one of these template hashes.
// A job with a schedule keeps its hash when it changes, so there can be several for one hash.
func (x *index) formsWith(j *record.Job, life int64, hashes []string) (out rights.Job) {
	slices.Sort(hashes)
	for _, hash := range slices.Compact(hashes) {
		if hash == j.Hash && life == j.Incarnation() && !j.Lifecycle().Batch {
			out.Forms = append(out.Forms, &j.Spec)
			continue
		}
		known := false
		add := func(spec *api.Job, stored string) {
			is := stored == hash && !record.LifecycleOf(spec).Scheduled
			for back := uint64(0); !is && back <= min(j.RestartSeq, restartsKnown); back++ {
				is = spec.TemplateHash(j.RestartSeq-back) == hash
			}
			if known = known || is; is || stored == hash {
				out.Forms = append(out.Forms, spec)
			}
		}
		add(&j.Spec, j.Hash)
		if j.Previous != nil {
			add(j.Previous, j.Previous.Template)
		}
		for _, v := range x.versions.of[j.Spec.Name] {
			if v.Incarnation() == life {
				add(&v.Spec, v.Hash)
			}
		}
		out.Unknown = out.Unknown || !known
	}
	return out
}

// projectOfVolume returns the project that a copy of a volume has noted, or "".
func (x *index) projectOfVolume(name string) (project string) {
	for _, v := range x.volumes[name] {
		project = cmp.Or(project, v.Project)
	}
	return project
}

// NoteSecrets has the secrets of a job note its project, unless jobs of other projects use them too. Only names that two
// projects can claim need that, such as shop_eu_key. A value that a person sets at the same time has the greater stamp.
func (c *Core) NoteSecrets(spec api.Job, now time.Time) {
	project := spec.Project()
	for _, f := range spec.Secrets {
		old := c.index.secret(f.Secret)
		if project == "" || old == nil || old.Project == project || strings.Count(f.Secret, "_") < 2 ||
			slices.ContainsFunc(c.index.jobsWithSecret(f.Secret), func(job string) bool { return c.index.jobs[job].Spec.Project() != project }) {
			continue
		}
		next := *old
		next.Project, next.Stamp = project, c.writer.Next(old.Stamp)
		next.Stamp.Writer = record.AutoWriter + next.Stamp.Writer
		if r, err := next.Record(now); err == nil && len(r.Value) <= gossip.MaxValue {
			c.put(next.Record, now)
		}
	}
}
