package change

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// checkDomains returns an error if the write adds a domain that the job may not use, or if domains and ingress ports would need the same
// port.
//
// Concurrent writes during a partition can still cause such conflicts, and package domains resolves those. An automatic rollback is never
// refused, because no user would see the error.
func (e *Editor) checkDomains(old, next *record.Job, now time.Time) error {
	if next.Removed || next.Rollback != nil {
		return nil
	}
	if old == nil || old.Removed {
		old = &record.Job{Removed: true}
	}

	if err := e.checkDomainPorts(old, next); err != nil || len(next.Spec.Domains) == 0 {
		return err
	}

	sameProject := old.Spec.Project() == next.Spec.Project()
	for _, d := range next.Spec.Domains {
		if d.Cert != "" && !old.Spec.HasCertificate(d.Cert) && e.Index.Secret(d.Cert) == nil {
			return status.SecretNotFound(d.Cert)
		}

		// The job already has this domain, so ownership is not checked again.
		if sameProject && old.Spec.HasDomain(d.Name) {
			continue
		}
		if owner := e.otherProjectWith(d.Name, next); owner != nil {
			return api.Errorf(api.DomainTaken, "job %s cannot use domain %s: already in use by project %s (job %s)",
				next.Spec.Name, d.Name, cmp.Or(owner.Spec.Project(), api.DefaultProject), owner.Spec.Name).
				WithHint(reason.TryOtherDomain, owner.Spec.Name)
		}
		if err := e.checkWildcard(d, next); err != nil {
			return err
		}
	}

	// Node versions are checked only when the job gets its first domain.
	if len(old.Spec.Domains) > 0 {
		return nil
	}
	return e.checkDomainsSupported(next, now)
}

// checkWildcard returns an error if the job claims only some paths of a host name that another project serves through a wildcard. The job
// would take over the whole name, leaving the other paths unserved.
func (e *Editor) checkWildcard(d api.Domain, j *record.Job) error {
	if d.Path == "" || slices.ContainsFunc(j.Spec.Domains, func(o api.Domain) bool { return o.Name == d.Name && o.Path == "" }) {
		return nil
	}

	for _, other := range e.Index.Jobs {
		// If a job already has the exact name, the wildcard does not serve it and loses nothing.
		if !other.Removed && other.Spec.HasDomain(d.Name) {
			return nil
		}
	}

	_, parent, _ := strings.Cut(d.Name, ".")
	owner := e.otherProjectWith("*."+parent, j)
	if owner == nil {
		return nil
	}
	return api.Errorf(api.DomainTaken, "job %s cannot use domain %s: it would take all of %s from project %s, whose job %s serves *.%s",
		j.Spec.Name, d.Name+d.Path, d.Name, cmp.Or(owner.Spec.Project(), api.DefaultProject), owner.Spec.Name, parent).
		WithHint(reason.TryWholeName, d.Name)
}

// otherProjectWith returns the oldest job that has the named domain and belongs to a different project than the given job, or nil.
func (e *Editor) otherProjectWith(name string, j *record.Job) (owner *record.Job) {
	project := func(j *record.Job) string { return cmp.Or(j.Spec.Project(), api.DefaultProject) }
	for _, other := range e.Index.Jobs {
		rival := !other.Removed && other.Spec.HasDomain(name) && other.Spec.Name != j.Spec.Name && project(other) != project(j)
		if rival && (owner == nil || record.CompareAges(other, owner) < 0) {
			owner = other
		}
	}
	return owner
}

// checkDomainPorts returns a PortTaken error if the write creates a conflict on port 80 or 443, where one job needs the port for its
// domains and another publishes it as an ingress port.
func (e *Editor) checkDomainPorts(old, next *record.Job) error {
	publishes := func(j *record.Job, port int) bool { return j.ShouldRun() && j.Spec.HasIngress(port) }
	for _, port := range []int{api.HTTPPort, api.HTTPSPort} {
		gainsDomain := next.HasDomainPort(port) && !old.HasDomainPort(port)
		gainsIngress := publishes(next, port) && !publishes(old, port)
		if !gainsDomain && !gainsIngress {
			continue
		}
		for _, other := range e.Index.SortedJobs() {
			name := other.Spec.Name
			switch {
			case name == next.Spec.Name:
				// Only other jobs can conflict.
			case gainsDomain && publishes(other, port):
				return api.Errorf(api.PortTaken, "job %s cannot have a domain: domains require port %d on all nodes, which is in use by %s",
					next.Spec.Name, port, name).WithHint(reason.TryFreePort, name)
			case gainsIngress && other.HasDomainPort(port):
				return api.Errorf(api.PortTaken, "job %s cannot publish port %d on all nodes: the port serves the domains of %s",
					next.Spec.Name, port, name).WithHint(reason.TryDomainInstead)
			}
		}
	}
	return nil
}

// checkDomainsSupported returns an error if some member is too old to serve domains. DNS records could not point to such a node.
func (e *Editor) checkDomainsSupported(j *record.Job, now time.Time) error {
	return e.requireFormat(api.FormatFour, j, "a domain", now)
}

// requireFormat returns an error if some member is too old to read the given record format. The job and the feature that needs the format
// are named in the message.
func (e *Editor) requireFormat(format int, j *record.Job, feature string, now time.Time) error {
	if node := e.memberLackingFormat(format, now); node != "" {
		return api.Errorf(api.NewerRelease, "job %s cannot have %s: node %s runs an older version of orch",
			j.Spec.Name, feature, node).WithHint(reason.TryUpgrade, node)
	}
	return nil
}

// memberLackingFormat returns the name of a member that is too old to read the given record format, or "" if there is none. Unreachable
// members whose version is unknown are ignored.
func (e *Editor) memberLackingFormat(format int, now time.Time) string {
	w := e.World(now)
	for _, id := range slices.Sorted(maps.Keys(w.Nodes)) {
		n := w.Nodes[id]
		releaseKnown := n.Alive || n.Version != ""
		if n.IsMember() && releaseKnown && !n.CanRead(format) {
			return cmp.Or(w.NameOf(id), id.Short())
		}
	}
	return ""
}
