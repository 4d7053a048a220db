package rights

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A volume or secret belongs to the projects whose jobs use it. One that no job uses belongs to the project with whose name
// its own begins, as shop_data does. Since shop_eu_data may be of shop or of shop_eu, it notes the project that used it.

// mayBorrow returns a Forbidden error if form uses a network, a volume or a secret that is not its project's to use.
func (c *Cluster) mayBorrow(who api.Token, form *api.Job) error {
	if name := form.NetworkOf(); name != "" && !c.usedBy(who, func(j *api.Job) bool { return j.NetworkOf() == name }) {
		err := c.mayName(who, name)
		if lender := c.job(name); lender != nil {
			err = who.MayHave(*lender.Forms[0])
		}
		if err != nil {
			return err
		}
	}
	for _, v := range form.Volumes {
		for _, name := range c.namesOf(v) {
			if c.usedBy(who, func(j *api.Job) bool { return writes(j, name) || (v.ReadOnly || v.OfCopy()) && reads(j, name) }) {
				continue
			}
			if err := c.OwnsVolume(who, name); err != nil {
				return err
			}
		}
	}
	for _, f := range form.Secrets {
		if c.usedBy(who, func(j *api.Job) bool { return j.UsesSecret(f.Secret) }) {
			continue
		}
		if err := c.OwnsSecret(who, f.Secret); err != nil {
			return err
		}
	}
	return nil
}

// OwnsSecret returns a Forbidden error unless a secret belongs to the projects of who, and to no other.
func (c *Cluster) OwnsSecret(who api.Token, name string) error {
	uses := func(j *api.Job) bool { return j.UsesSecret(name) }
	if err := c.unshared(who, "secret "+name, uses); err != nil || c.usedBy(who, uses) {
		return err
	}
	return c.named(who, "secret", name, c.Secrets[name])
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
		if err := c.named(who, "volume", name, v.Project); err != nil {
			return err
		}
	}
	v.Foreign = v.Foreign && v.Project == "" // else a job of the project has used it
	return v.Permit(who, name)
}

// Permit returns a Forbidden error if the volume, which has that name, gives a task more of its node than who allows.
func (v Volume) Permit(who api.Token, name string) error {
	if slices.Contains(who.Allow, api.AllowHostMounts) {
		return nil
	}
	const hint = "choose another name for the volume. Or an admin can run the job, or create a token with --allow " + api.AllowHostMounts
	switch {
	case slices.Contains(api.Access{Volumes: v.As}.Needs(), api.AllowHostMounts):
		return api.Errorf(api.Forbidden, "volume %s shows files of its node, and token %s does not allow %s", name, who.Name, api.AllowHostMounts).WithHint(hint)
	case v.Foreign:
		return api.Errorf(api.Forbidden, "a node has a volume %s that orch did not make, and token %s does not allow %s", name, who.Name, api.AllowHostMounts).WithHint(hint)
	}
	return nil
}

// mayShow returns a Forbidden error if a named volume of form shows files of its node, although form may not say so: an
// engine mounts the volume that it has, and another job can be the one that makes it.
func (c *Cluster) mayShow(who api.Token, form *api.Job) error {
	for _, v := range form.Volumes {
		for _, name := range c.namesOf(v) {
			as := slices.Clone(c.Volumes[name].As)
			for _, other := range c.forms() {
				for _, o := range other.Volumes {
					if len(o.Options)+len(o.Driver) > 0 && means(o, name) {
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

// usedBy reports whether the present form of a job of who uses something.
func (c *Cluster) usedBy(who api.Token, uses func(*api.Job) bool) bool {
	return slices.ContainsFunc(c.Jobs, func(j Job) bool { return !j.Gone && who.Has(*j.Forms[0]) && uses(j.Forms[0]) })
}

// unshared returns a Forbidden error if a job of another project uses something.
func (c *Cluster) unshared(who api.Token, what string, uses func(*api.Job) bool) error {
	for j, form := range c.forms() {
		if uses(form) && !who.Has(*j.Forms[0]) {
			return api.Errorf(api.Forbidden, "job %s uses %s, and token %s is for %s", form.Name, what, who.Name, projects(who)).
				WithHint("choose another name, or have an admin do it")
		}
	}
	return nil
}

// named returns a Forbidden error unless a volume or secret belongs to who by its name, and by the project that it has noted.
func (c *Cluster) named(who api.Token, kind, name, noted string) error {
	if !who.Names(name) {
		return who.NotNamed(kind + " " + name)
	}
	if owner := cmp.Or(noted, c.owner(who, name, "_")); !slices.Contains(who.Projects, owner) {
		return api.Errorf(api.Forbidden, "%s %s belongs to project %s, and token %s is for %s", kind, name, owner, who.Name, projects(who)).
			WithHint("choose another name, or have an admin do it")
	}
	return nil
}

// owner returns the longest name of a project with which name begins, followed by one of the separators, or "".
func (c *Cluster) owner(who api.Token, name, separators string) (owner string) {
	all := slices.Concat(c.Projects, who.Projects)
	for _, j := range c.Jobs {
		all = append(all, projectOf(j.Forms[0]))
	}
	for _, p := range all {
		if rest, ok := strings.CutPrefix(name, p); ok && rest != "" && strings.Contains(separators, rest[:1]) && len(p) > len(owner) {
			owner = p
		}
	}
	return owner
}

// namesOf returns the names of the volumes that tasks may get where their job says v. If each task has its own, these are
// the first two, and all that exist or that other jobs name.
func (c *Cluster) namesOf(v api.Volume) []string {
	if !v.Named() && !v.OfCopy() {
		return nil
	}
	if v.For(0).Source == v.Source {
		return []string{v.Source}
	}
	names := append(slices.Collect(maps.Keys(c.Volumes)), v.For(0).Source, v.For(1).Source)
	for _, form := range c.forms() {
		for _, o := range form.Volumes {
			names = append(names, o.For(0).Source, o.For(1).Source)
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return !means(v, name) })
}

// means reports whether some task gets the volume of that name, or a copy of it, where its job says v.
func means(v api.Volume, name string) bool { return reads(&api.Job{Volumes: []api.Volume{v}}, name) }

func reads(j *api.Job, volume string) bool { return j.Mounts(volume) || j.ReadsCopy(volume) }

func writes(j *api.Job, volume string) bool {
	return slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Named() && !v.ReadOnly && means(v, volume) })
}

func projectOf(j *api.Job) string { return cmp.Or(j.Project(), api.DefaultProject) }

func projects(who api.Token) string { return strings.Join(who.Projects, ", ") }
