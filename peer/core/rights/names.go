package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A job that holds a name or a port receives the traffic meant for it, so a token must not take names or ports of other projects.

// mayUseName returns a Forbidden error if a job name starts with the prefix of another project. orch deploy gives such names to that
// project's jobs, and other programs may connect to them.
func (c *Cluster) mayUseName(token api.Token, name string) error {
	if owner := c.owner(token, name, "-"); owner != "" && !slices.Contains(token.Projects, owner) {
		return api.Errorf(api.Forbidden, "the name %s belongs to project %s, but token %s is limited to %s",
			name, owner, token.Name, projects(token)).
			WithHint("choose another name")
	}
	return nil
}

// mayResolveAs returns a Forbidden error if the job would answer to another project's DNS name on a shared network. Names that the job
// already has on that network are allowed. The current spec is nil for a new job.
func (c *Cluster) mayResolveAs(token api.Token, current, next *api.Job) error {
	for _, network := range next.Networks() {
		var others []*api.Job
		for _, j := range c.Jobs {
			if version := j.Versions[0]; !j.Gone && !token.Has(*version) && slices.Contains(version.Networks(), network) {
				others = append(others, version)
			}
		}

		// Any name is allowed on the token's own network while no other project uses that network.
		if len(others) == 0 && slices.Contains(token.Projects, c.owner(token, network, "_")) {
			continue
		}

		for _, name := range append(aliases(next), next.NameInProject()) {
			if current != nil && slices.Contains(current.Networks(), network) &&
				slices.Contains(append(aliases(current), current.NameInProject()), name) {
				continue
			}

			// Service names may collide: many projects have a "web" or an "app", and a proxy finds them by other names.
			rivals := others
			if name == next.NameInProject() { // only aliases must be unique
				rivals = nil
			}
			if conflict := c.nameConflict(token, name, rivals); conflict != "" {
				return api.Errorf(api.Forbidden,
					"job %s cannot use the name %s on the shared network %s: the name %s; token %s is limited to %s",
					next.Name, name, network, conflict, token.Name, projects(token)).
					WithHint("choose a name that has no dot and that no other project uses, or have an admin run the job")
			}
		}
	}
	return nil
}

// nameConflict checks whether the token may use a DNS name on a network shared with the given jobs of other projects. It returns "" if
// so, and otherwise a phrase for the error message that names the owner.
func (c *Cluster) nameConflict(token api.Token, name string, others []*api.Job) string {
	for _, o := range others {
		if name == o.Name || name == o.NameInProject() || slices.Contains(aliases(o), name) {
			return "belongs to job " + o.Name
		}
	}

	if _, domain, dotted := strings.Cut(name, "."); dotted {
		if slices.Contains(token.Projects, domain) {
			return ""
		}
		return "may belong to another project's service or to an internet host"
	}

	if owner := c.owner(token, name, "-_"); owner != "" && !slices.Contains(token.Projects, owner) {
		return "belongs to project " + owner
	}
	return ""
}

// aliases returns the job's DNS names other than its service name, in lower case. A host name with a dot is omitted, because it resolves
// to the job only if nothing else has that name.
func aliases(j *api.Job) (names []string) {
	for _, name := range j.Aliases {
		names = append(names, strings.ToLower(name))
	}
	if j.Hostname != "" && !strings.Contains(j.Hostname, ".") {
		names = append(names, strings.ToLower(j.Hostname))
	}
	return names
}

// mayPublish returns a Forbidden error if the job newly publishes one of orch's own ports, or an ingress port that another project uses
// as a host port. The current spec is nil for a new job. Collisions with existing ingress ports are refused for all users, and are not
// checked here.
func (c *Cluster) mayPublish(token api.Token, current, next *api.Job) error {
	for _, p := range next.Spec().Ports {
		samePort := func(q api.Port) bool { return q.Collides(p) && q.Mode == p.Mode && q.HostIP == p.HostIP }
		if current != nil && slices.ContainsFunc(current.Ports, samePort) {
			continue
		}

		if !p.Ingress() && slices.Contains(c.OwnPorts, p.Published) {
			return api.Errorf(api.Forbidden, "port %d is reserved for orch, so token %s cannot publish it", p.Published, token.Name).
				WithHint("choose another port")
		}

		for _, j := range c.Jobs {
			if version := j.Versions[0]; p.Ingress() && j.Runs && !token.Has(*version) &&
				slices.ContainsFunc(version.HostPorts(), p.Collides) {
				return api.Errorf(api.Forbidden, "job %s already publishes host port %d, and token %s is limited to %s",
					version.Name, p.Published, token.Name, projects(token)).WithHint("choose another port")
			}
		}
	}
	return nil
}

// mayServe returns a Forbidden error unless the token may use the names, certificates and options of the job's domains. Anything that the
// token's projects already use is allowed, so that a deploy can keep what an admin has set.
func (c *Cluster) mayServe(token api.Token, next *api.Job) error {
	if old := c.job(next.Name); old != nil {
		if err := keepsServerGuards(token, old.Versions[0], next); err != nil {
			return err
		}
	}

	for _, d := range next.Spec().Domains {
		if err := c.mayUseOptions(token, next, d); err != nil {
			return err
		}
		if !c.usedBy(token, func(j *api.Job) bool { return j.HasDomain(d.Name) }) {
			if err := token.MayServe(d.Name); err != nil {
				return err
			}
		}
		if d.Cert != "" && !c.usedBy(token, func(j *api.Job) bool { return j.HasCertificate(d.Cert) }) {
			if err := c.OwnsSecret(token, d.Cert); err != nil {
				return err
			}
		}
	}
	return nil
}
