package mesh

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/runtime/util/taskname"
)

// projectOf returns the name under which tasks know a project. DNS ignores case.
func projectOf(project string) string {
	return strings.ToLower(cmp.Or(project, api.DefaultProject))
}

type nameKey struct{ project, name string }

// A directory resolves names to services. A copy is a snapshot, and the zero value is empty.
type directory struct {
	jobs   index.Map[*api.NamedService]
	names  claims                // by nameKey: the names of jobs and services, and aliases
	shared claims                // by service name or alias, for lookups on shared networks; the oldest first
	hides  func(job string) bool // the services that lookups skip; nil for none
}

// A claim says that a job wants a name. The lowest rank wins, and then the first job by name.
type claim struct {
	name string
	rank int64
	job  string
}

// Within a project, the name of a job beats that of a service, which beats an alias. A service that
// loses its name is still reached by the name of its job.
const (
	rankOfJob = iota
	rankOfService
	rankOfAlias
)

// claims holds the claims to each name, the winner first.
type claims struct{ index.Map[[]claim] }

// replace withdraws a job's old claims, and adds its next ones.
func (c *claims) replace(old, next []claim) {
	if slices.Equal(old, next) {
		return
	}

	for _, withdrawn := range old {
		rest := slices.DeleteFunc(slices.Clone(c.Get(withdrawn.name)), func(other claim) bool { return other == withdrawn })
		if len(rest) == 0 {
			c.Delete(withdrawn.name)
		} else {
			c.Set(withdrawn.name, rest)
		}
	}

	for _, added := range next {
		rivals := c.Get(added.name)
		at, _ := slices.BinarySearchFunc(rivals, added, func(a, b claim) int {
			return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.job, b.job))
		})
		c.Set(added.name, slices.Concat(rivals[:at], []claim{added}, rivals[at:]))
	}
}

// claimsOf returns the names that a service, which may be nil, wants in its project and on its networks.
func claimsOf(s *api.NamedService) (inProject, shared []claim) {
	if s == nil {
		return nil, nil
	}

	scoped := func(name string) string { return nameKey{projectOf(s.Project), name}.String() }
	created := s.CreatedAt.UnixMicro()
	inProject = []claim{{scoped(s.Job), rankOfJob, s.Job}, {scoped(s.Name), rankOfService, s.Job}}
	shared = []claim{{strings.ToLower(s.Name), created, s.Job}}
	for _, alias := range s.Aliases {
		alias = strings.ToLower(alias)
		inProject = append(inProject, claim{scoped(alias), rankOfAlias, s.Job})
		shared = append(shared, claim{alias, created, s.Job})
	}
	return inProject, shared
}

// inProject returns the service that has a name in a project, or nil.
func (d directory) inProject(project, name string) *api.NamedService {
	rivals := d.names.Get(nameKey{project, name}.String())
	if len(rivals) == 0 {
		return nil
	}
	if s := d.jobs.Get(rivals[0].job); d.shows(s) {
		return s
	}
	return nil
}

func (d directory) shows(s *api.NamedService) bool { return d.hides == nil || !d.hides(s.Job) }

// set adds or replaces the service of a job, or removes it if s is nil.
func (d *directory) set(job string, s *api.NamedService) {
	oldNames, oldShared := claimsOf(d.jobs.Get(job))
	names, shared := claimsOf(s)
	d.names.replace(oldNames, names)
	d.shared.replace(oldShared, shared)

	if s == nil {
		d.jobs.Delete(job)
	} else {
		d.jobs.Set(job, s)
	}
}

// find returns the service that a task means by name, or nil. Only the project and the networks of the
// task count. These names are tried, in this order:
//
//   - "db.shop", from any project, so that no alias can hide it;
//   - "db", in the project of the task;
//   - "db", on one of its networks;
//   - "shop-db", from any project: a job of that name in the project shop, or else its service db;
//   - "shop-db-1" and "shop_db_1", as Compose names the containers of that service;
//   - "tasks.db", as Swarm names the tasks of a service; also "tasks.db.shop", and "tasks." with any other name that has no dot;
//   - "0.tasks.db", that is, a number before any of the names with "tasks.".
func (d directory) find(from Task, name string) *api.NamedService {
	s, _ := d.lookUp(from, name)
	return s
}

// lookUp is find, and also reports whether the name stands for the service's tasks, or for one of them.
func (d directory) lookUp(from Task, name string) (s *api.NamedService, each bool) {
	if s := d.named(from, name); s != nil {
		return s, false
	}
	_, rest, is := taskname.Cut(strings.ToLower(name))
	if !is {
		return nil, false
	}
	if service, project, dotted := strings.Cut(rest, "."); dotted { // the alias example.org must not hide tasks.example.org
		s = d.inProject(project, service)
	} else {
		s = d.named(from, rest)
	}
	return s, s != nil
}

// named resolves the names of a whole service, that is, all that find knows except those with the prefix "tasks.".
func (d directory) named(from Task, name string) *api.NamedService {
	project := projectOf(from.Project)
	name = strings.ToLower(name)
	first, rest, dotted := strings.Cut(name, ".") // names of services have no dot
	if s := d.inProject(rest, first); s != nil {
		return s
	}
	if s := d.inProject(project, name); s != nil {
		return s
	}
	for _, c := range d.shared.Get(name) {
		if s := d.jobs.Get(c.job); overlap(s.Networks, from.Networks) && d.shows(s) {
			return s
		}
	}
	if dotted {
		return nil
	}
	projects := []string{project}
	for i, c := range name {
		if c == '-' || c == '_' {
			projects = append(projects, name[:i])
		}
	}
	for _, p := range projects {
		if s := d.inProject(p, name); s != nil {
			return s
		}
	}
	for _, name := range []string{name, withoutNumber(name)} {
		for _, p := range projects {
			if rest, ok := strings.CutPrefix(name, p); ok && rest != "" && (rest[0] == '-' || rest[0] == '_') {
				if s := d.inProject(p, rest[1:]); s != nil {
					return s
				}
			}
		}
	}
	return nil
}

// overlap reports whether two lists have a network in common.
func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(network string) bool { return slices.Contains(b, network) })
}

// isInternalName reports whether name is never forwarded to DNS servers outside the cluster: it has no dot, apart
// from a prefix such as "tasks." or "0.tasks.".
func isInternalName(name string) bool {
	_, service, _ := taskname.Cut(strings.ToLower(name))
	return name != "" && !strings.Contains(service, ".")
}

// withoutNumber returns "shop-db" for "shop-db-1", and names without a number as they are.
func withoutNumber(name string) string {
	rest := strings.TrimRight(name, "0123456789")
	if rest == name || !strings.HasSuffix(rest, "-") && !strings.HasSuffix(rest, "_") {
		return name
	}
	return rest[:len(rest)-1]
}
