package rights

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A volume or secret belongs to the projects whose jobs use it. If no job uses it, its name prefix decides: shop_data belongs to shop. A
// prefix can be ambiguous, as shop_eu_data fits both shop and shop_eu, so the project that used the volume or secret is recorded too.

// mayShare returns a Forbidden error if a job version uses a network, a network namespace, a volume or a secret that the
// token's projects neither own nor use already.
func (c *Cluster) mayShare(token api.Token, version *api.Job) error {
	if name := version.NetworkOf(); name != "" && !c.usedBy(token, func(j *api.Job) bool { return j.NetworkOf() == name }) {
		err := c.mayUseName(token, name)
		if networkOwner := c.job(name); networkOwner != nil {
			err = token.MayHave(*networkOwner.Versions[0])
		}
		if err != nil {
			return err
		}
	}

	for _, v := range version.Volumes {
		for _, name := range c.namesOf(v) {
			// Existing write access permits any mount. Existing read access permits only reading.
			if c.usedBy(token, func(j *api.Job) bool { return writes(j, name) || (v.ReadOnly || v.OfCopy()) && reads(j, name) }) {
				continue
			}
			if err := c.OwnsVolume(token, name); err != nil {
				return err
			}
		}
	}

	for _, f := range version.Secrets {
		if c.usedBy(token, func(j *api.Job) bool { return j.UsesSecret(f.Secret) }) {
			continue
		}
		if err := c.OwnsSecret(token, f.Secret); err != nil {
			return err
		}
	}

	return c.mayJoin(token, version)
}

// OwnsSecret returns a Forbidden error unless the secret belongs exclusively to the token's projects.
func (c *Cluster) OwnsSecret(token api.Token, name string) error {
	uses := func(j *api.Job) bool { return j.UsesSecret(name) }

	// Tasks cannot read the certificate or passwords of a domain. Such a use blocks other projects, but does not confer ownership.
	needs := func(j *api.Job) bool { return uses(j) || j.HasCertificate(name) || j.HasPasswords(name) }
	if err := c.checkUnshared(token, "secret "+name, needs); err != nil || c.usedBy(token, uses) {
		return err
	}
	return c.ownsByName(token, "secret", name, c.Secrets[name])
}

// OwnsVolume returns a Forbidden error unless the volume belongs exclusively to the token's projects.
func (c *Cluster) OwnsVolume(token api.Token, name string) error {
	err := c.checkUnshared(token, "volume "+name, func(j *api.Job) bool { return reads(j, name) })
	if err != nil || c.usedBy(token, func(j *api.Job) bool { return writes(j, name) }) {
		return err
	}

	v, exists := c.Volumes[name]
	// orch deploy names a service's anonymous volumes PROJECT-SERVICE_NAME, as in shop-web_cache. Such a name needs no further check if
	// the project is the token's. For an existing volume only the recorded project counts, because it could belong to a project shop-web.
	owner := v.Project
	if !exists {
		owner = c.owner(token, name, "-_")
	}
	if !slices.Contains(token.Projects, owner) || !strings.HasPrefix(name, owner+"-") || !strings.Contains(name[len(owner):], "_") {
		if err := c.ownsByName(token, "volume", name, v.Project); err != nil {
			return err
		}
	}

	// A volume created outside orch is no longer foreign once a job of the project has used it.
	v.Foreign = v.Foreign && v.Project == ""
	return v.Permit(token, name)
}

// Permit returns a Forbidden error if the volume exposes host files or was created outside orch, unless the token allows host mounts.
func (v Volume) Permit(token api.Token, name string) error {
	if slices.Contains(token.Allow, api.AllowHostMounts) {
		return nil
	}

	const hint = "choose another volume name, or ask an admin to run the job or to create a token with --allow " + api.AllowHostMounts
	switch {
	case slices.Contains(api.Access{Volumes: v.As}.Needs(), api.AllowHostMounts):
		return api.Errorf(api.Forbidden, "volume %s exposes host files, but token %s does not allow %s",
			name, token.Name, api.AllowHostMounts).WithHint(hint)
	case v.Foreign:
		return api.Errorf(api.Forbidden, "volume %s was created outside orch, and token %s does not allow %s",
			name, token.Name, api.AllowHostMounts).WithHint(hint)
	}
	return nil
}

// mayExposeHost returns a Forbidden error if one of the job's named volumes exposes host files and the token does not allow that.
//
// Checking the job's own mount options is not enough. An engine mounts an existing volume as it is, and another job may create the volume
// first, so all known definitions of the volume are checked.
func (c *Cluster) mayExposeHost(token api.Token, version *api.Job) error {
	for _, v := range version.Volumes {
		for _, name := range c.namesOf(v) {
			definitions := slices.Clone(c.Volumes[name].As)
			for _, other := range c.versions() {
				for _, o := range other.Volumes {
					if len(o.Options)+len(o.Driver) > 0 && refersTo(o, name) {
						definitions = append(definitions, o)
					}
				}
			}
			if err := (Volume{As: definitions}).Permit(token, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// usedBy reports whether the predicate is true for the current version of any job in the token's projects.
func (c *Cluster) usedBy(token api.Token, predicate func(*api.Job) bool) bool {
	return slices.ContainsFunc(c.Jobs, func(j Job) bool { return !j.Gone && token.Has(*j.Versions[0]) && predicate(j.Versions[0]) })
}

// checkUnshared returns a Forbidden error if any version of a job outside the token's projects uses a volume or secret, as reported by the
// callback. The subject names the volume or secret in the message.
func (c *Cluster) checkUnshared(token api.Token, subject string, uses func(*api.Job) bool) error {
	for j, version := range c.versions() {
		if uses(version) && !token.Has(*j.Versions[0]) {
			return api.Errorf(api.Forbidden, "job %s uses %s, but token %s is limited to %s",
				version.Name, subject, token.Name, projects(token)).
				WithHint("choose another name, or ask an admin to make this change")
		}
	}
	return nil
}

// ownsByName returns a Forbidden error unless both the name prefix and the recorded project of a volume or secret belong to the token. If
// no project is recorded, the project with the longest matching prefix is assumed.
func (c *Cluster) ownsByName(token api.Token, kind, name, recordedProject string) error {
	if !token.Names(name) {
		return token.NotNamed(kind + " " + name)
	}
	if owner := cmp.Or(recordedProject, c.owner(token, name, "_")); !slices.Contains(token.Projects, owner) {
		return api.Errorf(api.Forbidden, "%s %s belongs to project %s, but token %s is limited to %s",
			kind, name, owner, token.Name, projects(token)).
			WithHint("choose another name, or ask an admin to make this change")
	}
	return nil
}

// owner returns the project that a name belongs to by its prefix, or "". The prefix is a project name followed by one of the separator
// characters, and the longest match wins.
func (c *Cluster) owner(token api.Token, name, separators string) (owner string) {
	all := slices.Concat(c.Projects, token.Projects)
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

// namesOf returns the names of the volumes that a mount can refer to. For a per-task volume, it returns the names for the first two
// slots, plus every matching name that exists or that another job mounts.
func (c *Cluster) namesOf(v api.Volume) []string {
	if !v.Named() && !v.OfCopy() {
		return nil
	}

	// The name does not depend on the slot.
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

// refersTo reports whether the mount gives any task access to the named volume or to a copy of it.
func refersTo(v api.Volume, name string) bool { return reads(&api.Job{Volumes: []api.Volume{v}}, name) }

func reads(j *api.Job, volume string) bool { return j.Mounts(volume) || j.ReadsCopy(volume) }

func writes(j *api.Job, volume string) bool {
	return slices.ContainsFunc(j.Volumes, func(v api.Volume) bool { return v.Named() && !v.ReadOnly && refersTo(v, volume) })
}

func projectOf(j *api.Job) string { return cmp.Or(j.Project(), api.DefaultProject) }

func projects(token api.Token) string { return strings.Join(token.Projects, ", ") }
