package core

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// A token with the role deploy changes only what belongs to its projects. Jobs say so with a label. Volumes and secrets
// have none, so they belong to a project by their name, as in shop_data, and to that of the jobs that use them.

// permitted returns a Forbidden error if the holder of a token may not give the job old the specification next. Old is nil
// if there is no such job, and next is nil if the specification stays.
func (c *Core) permitted(who *api.Token, old *JobRecord, next *api.Job) error {
	if who == nil || who.Role == api.AdminRole {
		return nil
	}
	there := old != nil && !old.Removed
	if there {
		if err := who.MayHave(old.Spec); err != nil {
			return err
		}
	}
	if next == nil {
		return nil
	}
	if err := who.MayHave(*next); err != nil {
		return err
	}
	if there && next.TemplateHash(0) == old.Spec.TemplateHash(0) {
		return nil // its tasks stay what they are
	}
	if !there {
		if err := c.freeName(who, next.Name); err != nil {
			return err
		}
	}
	if err := who.MayUse(*next); err != nil {
		return err
	}
	return c.permittedThings(who, *next)
}

// permittedThings returns a Forbidden error if j uses what belongs to other projects.
func (c *Core) permittedThings(who *api.Token, j api.Job) error {
	if lender := j.NetworkOf(); lender != "" {
		if of := c.index.job(lender); of != nil && !of.Removed {
			if err := who.MayHave(of.Spec); err != nil {
				return err
			}
		} else if err := c.freeName(who, lender); err != nil {
			return err
		}
	}
	for _, v := range j.Volumes {
		if name := v.For(0).Source; (v.Named() || v.OfCopy()) && !c.belongs(who, name, func(o api.Job) bool { return o.Mounts(name) }) {
			return who.NotNamed("volume " + name)
		}
	}
	for _, f := range j.Secrets {
		if !c.belongs(who, f.Secret, func(o api.Job) bool { return o.UsesSecret(f.Secret) }) {
			return who.NotNamed("secret " + f.Secret)
		}
	}
	return nil
}

// belongs reports whether a volume or secret belongs to a project of the token: one of its jobs uses it already, or it
// has such a name and no other job uses it.
func (c *Core) belongs(who *api.Token, name string, uses func(api.Job) bool) bool {
	own, others := false, false
	for _, j := range c.index.jobs {
		if !j.Removed && uses(j.Spec) {
			own, others = own || who.Has(j.Spec), others || !who.Has(j.Spec)
		}
	}
	return own || !others && who.Names(name)
}

// freeName returns a Forbidden error if a new job would have a name that orch deploy gives to jobs of another project,
// and that other programs may look for.
func (c *Core) freeName(who *api.Token, name string) error {
	owner := ""
	note := func(project string) {
		if strings.HasPrefix(name, project+"-") && len(project) > len(owner) {
			owner = project
		}
	}
	for _, j := range c.index.jobs {
		if !j.Removed {
			note(cmp.Or(j.Spec.Project(), api.DefaultProject))
		}
	}
	for _, p := range who.Projects {
		note(p)
	}
	if owner == "" || slices.Contains(who.Projects, owner) {
		return nil
	}
	return api.Errorf(api.Forbidden, "the name %s is one of project %s, and token %s is for %s", name, owner, who.Name, strings.Join(who.Projects, ", ")).WithHint(tryOtherName)
}
