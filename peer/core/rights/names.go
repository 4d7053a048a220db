package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Whoever has a name or a port gets the clients that look for it. So a token may take none that belongs to another
// project.

// mayName returns a Forbidden error if a new job would have a name that orch deploy gives to jobs of another project,
// and that other programs may look for.
func (c *Cluster) mayName(who api.Token, name string) error {
	if owner := c.owner(who, name, "-"); owner != "" && !slices.Contains(who.Projects, owner) {
		return api.Errorf(api.Forbidden, "the name %s belongs to project %s, but token %s is limited to %s",
			name, owner, who.Name, projects(who)).
			WithHint("choose another name")
	}
	return nil
}

// mayResolveAs returns a Forbidden error if the job version next would be resolved under another project's name on
// a network that it shares with other projects. A name may stay if the current version (was, nil for a new job) has it on
// that network already.
func (c *Cluster) mayResolveAs(who api.Token, was, next *api.Job) error {
	for _, network := range next.Networks() {
		var others []*api.Job
		for _, j := range c.Jobs {
			if version := j.Versions[0]; !j.Gone && !who.Has(*version) && slices.Contains(version.Networks(), network) {
				others = append(others, version)
			}
		}

		if len(others) == 0 && slices.Contains(who.Projects, c.owner(who, network, "_")) {
			continue
		}

		for _, name := range append(aliases(next), next.NameInProject()) {
			if was != nil && slices.Contains(was.Networks(), network) && slices.Contains(append(aliases(was), was.NameInProject()), name) {
				continue
			}

			rivals := others
			if name == next.NameInProject() { // many projects have a web or an app, and a proxy finds them by other names
				rivals = nil
			}
			if whose := c.nameConflict(who, name, rivals); whose != "" {
				return api.Errorf(api.Forbidden,
					"job %s cannot use the name %s on the shared network %s: the name %s; token %s is limited to %s",
					next.Name, name, network, whose, who.Name, projects(who)).
					WithHint("choose a name that has no dot and that no other project uses, or have an admin run the job")
			}
		}
	}
	return nil
}

// nameConflict returns the end of an error message that says whose name this is, on a network with these jobs of
// other projects. It returns "" if the token who may use the name.
func (c *Cluster) nameConflict(who api.Token, name string, others []*api.Job) string {
	for _, o := range others {
		if name == o.Name || name == o.NameInProject() || slices.Contains(aliases(o), name) {
			return "belongs to job " + o.Name
		}
	}
	if _, domain, dotted := strings.Cut(name, "."); dotted {
		if slices.Contains(who.Projects, domain) {
			return ""
		}
		return "may belong to another project's service or to an internet host"
	}
	if owner := c.owner(who, name, "-_"); owner != "" && !slices.Contains(who.Projects, owner) {
		return "belongs to project " + owner
	}
	return ""
}

// aliases returns the names that a job has on its networks besides that of its service. A host name with a dot is none of
// them: it counts only where nobody else knows the name.
func aliases(j *api.Job) (names []string) {
	for _, name := range j.Aliases {
		names = append(names, strings.ToLower(name))
	}
	if j.Hostname != "" && !strings.Contains(j.Hostname, ".") {
		names = append(names, strings.ToLower(j.Hostname))
	}
	return names
}

// mayPublish returns a Forbidden error if the job version next newly publishes one of orch's own ports, or an
// ingress port that a job of another project has as a host port. was is the current version, or nil. Collisions
// with existing ingress ports are refused for everybody, and not checked here.
func (c *Cluster) mayPublish(who api.Token, was, next *api.Job) error {
	for _, p := range next.Spec().Ports {
		samePort := func(q api.Port) bool { return q.Collides(p) && q.Mode == p.Mode && q.HostIP == p.HostIP }
		if was != nil && slices.ContainsFunc(was.Ports, samePort) {
			continue
		}

		if !p.Ingress() && slices.Contains(c.OwnPorts, p.Published) {
			return api.Errorf(api.Forbidden, "port %d is reserved for orch, so token %s cannot publish it", p.Published, who.Name).
				WithHint("choose another port")
		}

		for _, j := range c.Jobs {
			if version := j.Versions[0]; p.Ingress() && j.Runs && !who.Has(*version) &&
				slices.ContainsFunc(version.HostPorts(), p.Collides) {
				return api.Errorf(api.Forbidden, "job %s already publishes host port %d, and token %s is limited to %s",
					version.Name, p.Published, who.Name, projects(who)).WithHint("choose another port")
			}
		}
	}
	return nil
}

// mayServe returns a Forbidden error unless the token who may use the names and options in the domains of next. Its projects may
// go on with those that an admin has given them.
func (c *Cluster) mayServe(who api.Token, next *api.Job) error {
	if old := c.job(next.Name); old != nil {
		if err := keepsServerGuards(who, old.Versions[0], next); err != nil {
			return err
		}
	}

	for _, d := range next.Spec().Domains {
		if err := c.mayUseOptions(who, next, d); err != nil {
			return err
		}
		if !c.usedBy(who, func(j *api.Job) bool { return j.HasDomain(d.Name) }) {
			if err := who.MayServe(d.Name); err != nil {
				return err
			}
		}
		if d.Cert != "" && !c.usedBy(who, func(j *api.Job) bool { return j.HasCertificate(d.Cert) }) {
			if err := c.OwnsSecret(who, d.Cert); err != nil {
				return err
			}
		}
	}
	return nil
}
