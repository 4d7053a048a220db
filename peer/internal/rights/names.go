package rights

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// Whoever has a name or a port gets the clients that look for it. So a token takes none that stands for somebody else.

// mayName returns a Forbidden error if a new job would have a name that orch deploy gives to jobs of another project,
// and that other programs may look for.
func (c *Cluster) mayName(who api.Token, name string) error {
	if owner := c.owner(who, name, "-"); owner != "" && !slices.Contains(who.Projects, owner) {
		return api.Errorf(api.Forbidden, "the name %s is one of project %s, and token %s is for %s", name, owner, who.Name, projects(who)).
			WithHint("choose another name")
	}
	return nil
}

// mayAnswer returns a Forbidden error if next would answer for a foreign name on a network that it shares with other
// projects. What was, the present form or nil, has on a network already can stay.
func (c *Cluster) mayAnswer(who api.Token, was, next *api.Job) error {
	for _, network := range next.Networks() {
		var others []*api.Job
		for _, j := range c.Jobs {
			if form := j.Forms[0]; !j.Gone && !who.Has(*form) && slices.Contains(form.Networks(), network) {
				others = append(others, form)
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
			if whose := c.whose(who, name, rivals); whose != "" {
				return api.Errorf(api.Forbidden, "job %s would answer for %s on the shared network %s, and that name %s; token %s is for %s", next.Name, name, network, whose, who.Name, projects(who)).
					WithHint("choose a name without a dot that no other project has, or have an admin run the job")
			}
		}
	}
	return nil
}

// whose says for whom a name stands on a network with these jobs of other projects, or returns "" if who may have it.
func (c *Cluster) whose(who api.Token, name string, others []*api.Job) string {
	for _, o := range others {
		if name == o.Name || name == o.NameInProject() || slices.Contains(aliases(o), name) {
			return "is one of job " + o.Name
		}
	}
	if _, domain, dotted := strings.Cut(name, "."); dotted {
		if slices.Contains(who.Projects, domain) {
			return ""
		}
		return "may be that of a service of another project, or of a host on the internet"
	}
	if owner := c.owner(who, name, "-_"); owner != "" && !slices.Contains(who.Projects, owner) {
		return "is one of project " + owner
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

// mayPublish returns a Forbidden error if next gains a port on which commands look for orch, or a port of all nodes that a
// job of another project has on its own nodes. Nobody gains a port of all nodes that a job has, so that is not asked here.
func (c *Cluster) mayPublish(who api.Token, was, next *api.Job) error {
	for _, p := range next.Spec().Ports {
		if was != nil && slices.ContainsFunc(was.Ports, func(q api.Port) bool { return q.Collides(p) && q.Mode == p.Mode && q.HostIP == p.HostIP }) {
			continue
		}
		if !p.Ingress() && slices.Contains(c.OwnPorts, p.Published) {
			return api.Errorf(api.Forbidden, "port %d is one of orch itself, and token %s cannot publish it", p.Published, who.Name).WithHint("choose another port")
		}
		for _, j := range c.Jobs {
			if form := j.Forms[0]; p.Ingress() && j.Runs && !who.Has(*form) && slices.ContainsFunc(form.HostPorts(), p.Collides) {
				return api.Errorf(api.Forbidden, "job %s has port %d on its nodes, and token %s is for %s", form.Name, p.Published, who.Name, projects(who)).WithHint("choose another port")
			}
		}
	}
	return nil
}
