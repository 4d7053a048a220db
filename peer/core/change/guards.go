package change

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// checkDomainOptions returns an error if next adds a domain option that some member would ignore, or names a password secret that does
// not exist. A dry run skips the second check, since a deploy stores the secret afterwards. Old may be nil.
func (e *Editor) checkDomainOptions(ch Change, old, next *record.Job, now time.Time) error {
	var had api.Job
	if old != nil && !old.Removed {
		had = old.Spec
	}
	if next.Removed || next.Rollback != nil {
		return nil
	}

	gained := slices.DeleteFunc(slices.Clone(next.Spec.Domains), func(d api.Domain) bool { return slices.Contains(had.Domains, d) })
	addsGuard := func(d api.Domain) bool {
		before, _ := api.MatchDomain(had.Domains, d.Name, d.Path)
		return before.WithGuards(d) != before
	}

	var err error
	switch {
	case slices.ContainsFunc(gained, addsGuard):
		err = e.allEnforceGuards(next, now)
	case hasDomainOptions(next.Spec) && !hasDomainOptions(had):
		err = e.requireFormat(api.FormatFive, next, "these domain options", now)
	}
	if err != nil || ch.Dry {
		return err
	}

	for _, d := range gained {
		if d.Auth != "" && !had.HasPasswords(d.Auth) && e.Index.Secret(d.Auth) == nil {
			return status.SecretNotFound(d.Auth)
		}
	}
	return nil
}

// hasDomainOptions reports whether the domains of spec need format 5.
func hasDomainOptions(spec api.Job) bool {
	return len(spec.Domains) > 0 && (spec.OnlyRoutes() || api.Job{Domains: spec.Domains}.Format() >= api.FormatFive)
}

// allEnforceGuards returns an error unless each member is known to enforce guards. One that does not would go on serving the last
// version of j that it can read.
func (e *Editor) allEnforceGuards(j *record.Job, now time.Time) error {
	if err := e.requireFormat(api.FormatFive, j, "a guard on a domain", now); err != nil {
		return err
	}

	w := e.World(now)
	for _, id := range slices.Sorted(maps.Keys(w.Nodes)) {
		if n := w.Nodes[id]; n.IsMember() && !n.CanRead(api.FormatFive) {
			name := cmp.Or(w.NameOf(id), id.Short())
			return api.Errorf(api.NewerRelease, "job %s cannot have a guard on a domain: node %s is unreachable and its version is unknown",
				j.Spec.Name, name).WithHint(reason.TryBringBack, name)
		}
	}
	return nil
}

// keepUnseenGuards adds to spec the guards that an older client cannot see, and would otherwise remove. They come from old, the current
// job or nil. For a domain that is new to the job, they come from its previous version or from another job of the project.
//
// Guards that the client sends take precedence, except in a rollback.
func (e *Editor) keepUnseenGuards(ch Change, spec *api.Job, old *record.Job) {
	if ch.Options.Knows(api.FormatFive) || len(spec.Domains) == 0 {
		return
	}

	var current, elsewhere []api.Domain
	if old != nil {
		current = old.Spec.Domains
		if old.Previous != nil {
			elsewhere = slices.Clone(old.Previous.Domains)
		}
	}

	for _, j := range e.Index.SortedJobs() {
		if j.Spec.Project() == spec.Project() {
			elsewhere = append(elsewhere, j.Spec.Domains...)
		}
	}
	elsewhere = slices.DeleteFunc(elsewhere, func(d api.Domain) bool { return !d.Guarded() })

	sent := spec.Domains
	spec.Domains = slices.Clone(api.KeepGuards(sent, current))
	for i, d := range sent {
		same := func(o api.Domain) bool { return o.Name == d.Name && o.Path == d.Path }
		if at := slices.IndexFunc(elsewhere, same); at >= 0 && !slices.ContainsFunc(current, same) {
			spec.Domains[i] = spec.Domains[i].WithGuards(elsewhere[at])
		}
		if !ch.Options.KeepDigest {
			spec.Domains[i] = spec.Domains[i].WithGuards(d)
		}
	}
}

// previousWithGuards returns the specification to which j goes back.
func previousWithGuards(j *record.Job) api.Job {
	spec := j.Previous.Spec()
	spec.Domains = api.KeepGuards(spec.Domains, j.Spec.Domains)
	spec.AddGuardedPaths(j.Spec.GuardedPaths())
	return spec
}
