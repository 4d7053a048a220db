package rights

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// A Contest is a DNS name that a job gains, and by which a client already reaches a job of another project.
type Contest struct {
	Name      string
	Network   string // on which the client would see the new name; the holder may be on another network of the client
	Client    *api.Job
	Holder    *api.Job
	Displaces bool // the job gets the name at once, and not only when the holder stops
}

// Describe says what happens when the job wins the contest.
func (c Contest) Describe(job *api.Job) string {
	return fmt.Sprintf("on network %s, job %s takes the name %s from job %s for clients such as %s",
		c.Network, job.Name, c.Name, c.Holder.Name, c.Client.Name)
}

func (c Contest) refusal(token api.Token, job *api.Job) error {
	return api.Errorf(api.Forbidden, "%s, but token %s is limited to %s", c.Describe(job), token.Name, projects(token)).
		WithHint("choose another name or network, or ask an admin to make this change")
}

// Contests yields the contests that an update of a job starts. The current spec is nil if the job has no names yet. The rules are those
// of the nodes' resolver: a client prefers its own project, and then the oldest running service on any of its networks.
func (c *Cluster) Contests(current, next *api.Job) iter.Seq[Contest] {
	return func(yield func(Contest) bool) {
		stored := c.job(next.Name)
		for _, name := range append(dnsNames(next), strings.ToLower(next.Hostname)) {
			holders := c.holdersOf(name, next.Name)
			if len(holders) == 0 || !answersTo(next, name) {
				continue
			}

			for _, client := range c.currentSpecs() {
				network := sharedNetwork(client, next)
				sawName := current != nil && answersTo(current, name) && sharedNetwork(client, current) != ""
				if network == "" || sawName || client.Project() == next.Project() {
					continue
				}

				for _, holder := range holdersFor(client, holders) {
					wins := holder.Created == asJobName || stored != nil && compareAges(*stored, holder) < 0
					contest := Contest{Name: name, Network: network, Client: client, Holder: holder.current(), Displaces: wins}
					if contest.Holder.Project() != next.Project() && !yield(contest) {
						return
					}
				}
			}
		}
	}
}

// containerNumber matches the end of a name such as shop-db-1.
var containerNumber = regexp.MustCompile(`-[0-9]+$`)

// asJobName replaces Job.Created for a holder that has a name as its job name or container name. Such a name resolves on every network,
// but loses to any service name or alias there.
const asJobName = math.MaxInt64

// holdersOf returns the jobs that have a DNS name, the strongest claim first, except for the named job.
func (c *Cluster) holdersOf(name, except string) (holders []Job) {
	dashed := strings.ReplaceAll(name, "_", "-")
	jobNames := []string{dashed, containerNumber.ReplaceAllString(dashed, "")}
	for _, job := range c.Jobs {
		spec := job.current()
		switch {
		case job.Gone || spec.Name == except || record.LifecycleOf(spec).Batch:
		case answersTo(spec, name):
			holders = append(holders, job)
		case spec.Name != spec.NameInProject() && slices.Contains(jobNames, spec.Name):
			job.Created = asJobName
			holders = append(holders, job)
		}
	}
	slices.SortFunc(holders, compareAges)
	return holders
}

// holdersFor returns the holder of a name that the client reaches, after any stopped ones that it would prefer. It returns nil if the
// client's own project has the name.
func holdersFor(client *api.Job, holders []Job) (visible []Job) {
	found := false
	for _, holder := range holders {
		isJobName := holder.Created == asJobName
		if holder.current().Project() == client.Project() && !isJobName {
			return nil
		}
		if !found && (isJobName || sharedNetwork(client, holder.current()) != "") {
			visible = append(visible, holder)
			found = holder.Runs
		}
	}
	return visible
}

func compareAges(a, b Job) int {
	return cmp.Or(cmp.Compare(a.Created, b.Created), cmp.Compare(a.current().Name, b.current().Name))
}

// answersTo reports whether the job is a service with that service name, alias or host name.
func answersTo(job *api.Job, name string) bool {
	return name != "" && !record.LifecycleOf(job).Batch && (slices.Contains(dnsNames(job), name) || strings.EqualFold(job.Hostname, name))
}

// sharedNetwork returns a network of both jobs, or "".
func sharedNetwork(a, b *api.Job) string {
	others := b.Networks()
	for _, network := range a.Networks() {
		if slices.Contains(others, network) {
			return network
		}
	}
	return ""
}
