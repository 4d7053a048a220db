package rights

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A volume or secret belongs to the projects whose jobs use it. One that no job uses belongs to the project with
// whose name its own begins, as shop_data does. Since shop_eu_data may belong to shop or to shop_eu, the project
// that used it is recorded with it.

// mayShare returns a Forbidden error if a job version uses a network, a network namespace, a volume or a secret that the
// token's projects neither own nor use already.
func (c *Cluster) mayShare(who api.Token, version *api.Job) error {
	if name := version.NetworkOf(); name != "" && !c.usedBy(who, func(j *api.Job) bool { return j.NetworkOf() == name }) {
		err := c.mayName(who, name)
		if networkOwner := c.job(name); networkOwner != nil {
			err = who.MayHave(*networkOwner.Versions[0])
		}
		if err != nil {
			return err
		}
	}

	for _, v := range version.Volumes {
		for _, name := range c.namesOf(v) {
			if c.usedBy(who, func(j *api.Job) bool { return writes(j, name) || (v.ReadOnly || v.OfCopy()) && reads(j, name) }) {
				continue
			}
			if err := c.OwnsVolume(who, name); err != nil {
				return err
			}
		}
	}

	for _, f := range version.Secrets {
		if c.usedBy(who, func(j *api.Job) bool { return j.UsesSecret(f.Secret) }) {
			continue
		}
		if err := c.OwnsSecret(who, f.Secret); err != nil {
			return err
		}
	}

	return c.mayJoin(who, version)
}

// OwnsSecret returns a Forbidden error unless a secret belongs to the projects of who, and to no other.
func (c *Cluster) OwnsSecret(who api.Token, name string) error {
	uses := func(j *api.Job) bool { return j.UsesSecret(name) }
	needs := func(j *api.Job) bool { return uses(j) || j.HasCertificate(name) || j.HasPasswords(name) } // its tasks see neither
	if err := c.unshared(who, "secret "+name, needs); err != nil || c.usedBy(who, uses) {
		return err
	}
	return c.ownsByName(who, "secret", name, c.Secrets[name])
}

// OwnsVolume returns a Forbidden error unless a volume belongs to the projects of who, and to no other.
func (c *Cluster) OwnsVolume(who api.Token, name string) error {
	err := c.unshared(who, "volume "+name, func(j *api.Job) bool { return reads(j, name) })
	if err != nil || c.usedBy(who, func(j *api.Job) bool { return writes(j, name) }) {
		return err
	}

	v, exists := c.Volumes[name]
	// orch deploy calls the unnamed volumes of a service like shop-web_cache. One that exists and has noted nothing may be of shop-web.
	owner := v.Project
	if !exists {
		owner = c.owner(who, name, "-_")
	}
	if !slices.Contains(who.Projects, owner) || !strings.HasPrefix(name, owner+"-") || !strings.Contains(name[len(owner):], "_") {
		if err := c.ownsByName(who, "volume", name, v.Project); err != nil {
			return err
		}
	}

	v.Foreign = v.Foreign && v.Project == "" // else a job of the project has used it
	return v.Permit(who, name)
}

// Permit returns a Forbidden error if the volume with that name gives a task access to its node's files, and the
// token who does not allow host mounts.
func (v Volume) Permit(who api.Token, name string) error {
	if slices.Contains(who.Allow, api.AllowHostMounts) {
		return nil
	}
	const hint = "choose another volume name, or ask an admin to run the job or to create a token with --allow " + api.AllowHostMounts
	switch {
	case slices.Contains(api.Access{Volumes: v.As}.Needs(), api.AllowHostMounts):
		return api.Errorf(api.Forbidden, "volume %s exposes host files, but token %s does not allow %s",
			name, who.Name, api.AllowHostMounts).WithHint(hint)
	case v.Foreign:
		return api.Errorf(api.Forbidden, "volume %s was created outside orch, and token %s does not allow %s",
			name, who.Name, api.AllowHostMounts).WithHint(hint)
	}
	return nil
}

// mayExposeHost returns a Forbidden error if a named volume of a job version exposes files of its node and the
// token does not allow that. The version itself may not say so: an engine mounts the volume that it has, and
// another job can be the one that creates it.
func (c *Cluster) mayExposeHost(who api.Token, version *api.Job) error {
	for _, v := range version.Volumes {
		for _, name := range c.namesOf(v) {
			as := slices.Clone(c.Volumes[name].As)
			for _, other := range c.versions() {
				for _, o := range other.Volumes {
					if len(o.Options)+len(o.Driver) > 0 && refersTo(o, name) {
						as = append(as, o)
					}
				}
			}
			if err := (Volume{As: as}).Permit(who, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// usedBy reports whether uses returns true for the current version of some job in the token's projects.
func (c *Cluster) usedBy(who api.Token, uses func(*api.Job) bool) bool {
	return slices.ContainsFunc(c.Jobs, func(j Job) bool { return !j.Gone && who.Has(*j.Versions[0]) && uses(j.Versions[0]) })
}

// unshared returns a Forbidden error if uses returns true for a version of a job outside the token's projects.
// what names the volume or secret in the message.
func (c *Cluster) unshared(who api.Token, what string, uses func(*api.Job) bool) error {
	for j, version := range c.versions() {
		if uses(version) && !who.Has(*j.Versions[0]) {
			return api.Errorf(api.Forbidden, "job %s uses %s, but token %s is limited to %s", version.Name, what, who.Name, projects(who)).
				WithHint("choose another name, or ask an admin to make this change")
		}
	}
	return nil
}

// ownsByName returns a Forbidden error unless a volume or secret belongs to the token's projects both by its name
// and by noted, the project recorded with it.
func (c *Cluster) ownsByName(who api.Token, kind, name, noted string) error {
	if !who.Names(name) {
		return who.NotNamed(kind + " " + name)
	}
	if owner := cmp.Or(noted, c.owner(who, name, "_")); !slices.Contains(who.Projects, owner) {
		return api.Errorf(api.Forbidden, "%s %s belongs to project %s, but token %s is limited to %s",
			kind, name, owner, who.Name, projects(who)).
			WithHint("choose another name, or ask an admin to make this change")
	}
	return nil
}

// owner returns the longest name of a project with which name begins, followed by one of the separators, or "".
func (c *Cluster) owner(who api.Token, name, separators string) (owner string) {
	all := slices.Concat(c.Projects, who.Projects)
	for _, j := range c.Jobs {
		all = append(all, projectOf(j.Versions[0]))
	}
	for _, p := range all {
		if rest, ok := strings.CutPrefix(name, p); ok && rest != "" && strings.Contains(separators, rest[:1]) && len(p) > len(owner) {
			owner = p
		}
	}
	return owner
}

// namesOf returns the names of the named volumes that the mount v can refer to. If each task has its own volume,
// these are those of the first two slots, and all matching ones that exist or that other jobs name.
func (c *Cluster) namesOf(v api.Volume) []string {
	if !v.Named() && !v.OfCopy() {
		return nil
	}
	if v.For(0).Source == v.Source {
		return []string{v.Source}
	}
	names := append(slices.Collect(maps.Keys(c.Volumes)), v.For(0).Source, v.For(1).Source)
	for _, version := range c.versions() {
		for _, o := range version.Volumes {
			names = append(names, o.For(0).Source, o.For(1).Source)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !refersTo(v, name) })
}

// refersTo reports whether the mount v gives some task the volume of that name, or a replica of it.
func refersTo(v api.Volume, name string) bool { return reads(&api.Job{Volumes: []api.Volume{v}}, name) }

func reads(j *api.Job, volume string) bool { return j.Mounts(volume) || j.ReadsCopy(volume) }

func writes(j *api.Job, volume string) bool {
	return slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Named() && !v.ReadOnly && refersTo(v, volume) })
}

func projectOf(j *api.Job) string { return cmp.Or(j.Project(), api.DefaultProject) }

func projects(who api.Token) string { return strings.Join(who.Projects, ", ") }
