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

// checkDomainOptions returns an error if the write adds a domain option that some member would ignore, or refers to a password secret
// that does not exist. A dry run skips the second check, because a deploy stores the secret afterwards. The old version is nil for a new
// job.
func (e *Editor) checkDomainOptions(ch Change, old, next *record.Job, now time.Time) error {
	var oldSpec api.Job
	if old != nil && !old.Removed {
		oldSpec = old.Spec
	}
	if next.Removed || next.Rollback != nil {
		return nil
	}

	added := slices.DeleteFunc(slices.Clone(next.Spec.Domains), func(d api.Domain) bool { return slices.Contains(oldSpec.Domains, d) })
	addsGuard := func(d api.Domain) bool {
		before, _ := api.MatchDomain(oldSpec.Domains, d.Name, d.Path)
		return before.WithGuards(d) != before
	}

	// Guards (access rules) need a stricter version check than other options.
	var err error
	switch {
	case slices.ContainsFunc(added, addsGuard):
		err = e.checkGuardsSupported(next, now)
	case hasDomainOptions(next.Spec) && !hasDomainOptions(oldSpec):
		err = e.requireFormat(api.FormatFive, next, "these domain options", now)
	}
	if err != nil || ch.Dry {
		return err
	}

	for _, d := range added {
		if d.Auth != "" && !oldSpec.HasPasswords(d.Auth) && e.Index.Secret(d.Auth) == nil {
			return status.SecretNotFound(d.Auth)
		}
	}
	return nil
}

// hasDomainOptions reports whether the domains of spec need format 5.
func hasDomainOptions(spec api.Job) bool {
	return len(spec.Domains) > 0 && (spec.OnlyRoutes() || api.Job{Domains: spec.Domains}.Format() >= api.FormatFive)
}

// checkGuardsSupported returns an error unless every member is known to enforce guards, the access rules of domains. An older node would
// keep serving the last version of the job that it can read, without the new rules.
func (e *Editor) checkGuardsSupported(j *record.Job, now time.Time) error {
	if err := e.requireFormat(api.FormatFive, j, "a guard on a domain", now); err != nil {
		return err
	}

	// requireFormat ignores unreachable members of unknown version, which is not safe for access rules.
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

// keepUnseenGuards copies existing guards (access rules of domains) into a spec sent by an older client, which cannot see them and would
// otherwise remove them.
//
// The guards come from the stored job, which may be nil. For a domain that is new to the job, they come from its previous version or from
// another job of the project. Guards that the client does send take precedence, except in a rollback.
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
		sameRoute := func(o api.Domain) bool { return o.Name == d.Name && o.Path == d.Path }
		if at := slices.IndexFunc(elsewhere, sameRoute); at >= 0 && !slices.ContainsFunc(current, sameRoute) {
			spec.Domains[i] = spec.Domains[i].WithGuards(elsewhere[at])
		}

		// KeepDigest is taken as the sign of a rollback.
		if !ch.Options.KeepDigest {
			spec.Domains[i] = spec.Domains[i].WithGuards(d)
		}
	}
}

// previousWithGuards returns the spec to which the job rolls back: its previous version, with the current access rules of its domains
// kept.
func previousWithGuards(j *record.Job) api.Job {
	spec := j.Previous.Spec()
	spec.Domains = api.KeepGuards(spec.Domains, j.Spec.Domains)
	spec.AddGuardedPaths(j.Spec.GuardedPaths())
	return spec
}
