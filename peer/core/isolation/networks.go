package isolation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// internalNetworks returns the networks that a job which should run marks as internal, each with the first such job by name. Batch jobs
// do not count, since a finished step or one-off command keeps the marks of an earlier deploy.
func internalNetworks(jobs map[string]*record.Job) map[string]string {
	by := map[string]string{}
	for name, j := range jobs {
		if !j.ShouldRun() || j.Lifecycle().Batch {
			continue
		}
		for _, spec := range wantedSpecs(j) {
			for _, network := range spec.InternalNetworks() {
				if by[network] == "" || name < by[network] {
					by[network] = name
				}
			}
		}
	}
	return by
}

// Attachments returns the attachment of each job that is not removed, by name.
func Attachments(jobs map[string]*record.Job) map[string]api.Attachment {
	internal := internalNetworks(jobs)
	all := make(map[string]api.Attachment, len(jobs))
	for name, j := range jobs {
		if !j.Removed {
			all[name] = attachmentOf(jobs, j, internal)
		}
	}
	return all
}

// attachmentOf returns where the tasks of j are, given the result of [internalNetworks]. The marks of j itself always count, so that
// its tasks gain no egress while they stop.
func attachmentOf(jobs map[string]*record.Job, j *record.Job, internal map[string]string) api.Attachment {
	specs := namespaceSpecs(jobs, j, nil)
	a := api.Attachment{Host: len(specs) > 0}
	var marked []string
	for _, spec := range specs {
		onHost := spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network")
		a.Host = a.Host && onHost
		a.Networks = append(a.Networks, spec.Networks()...)
		marked = append(marked, spec.InternalNetworks()...)
	}

	slices.Sort(a.Networks)
	a.Networks = slices.Compact(a.Networks)

	leadsOut := func(network string) bool { return internal[network] == "" && !slices.Contains(marked, network) }
	a.Internal = !a.Host && len(a.Networks) > 0 && !slices.ContainsFunc(a.Networks, leadsOut)
	return a
}

// namespaceSpecs returns the specifications that make the network namespaces of j's tasks: its own, or those of its network owner.
// The sidecars that have led to j are in seen, since users can write a cycle.
func namespaceSpecs(jobs map[string]*record.Job, j *record.Job, seen []*record.Job) (specs []*api.Job) {
	if j == nil || j.Removed || slices.Contains(seen, j) {
		return nil
	}
	for _, spec := range wantedSpecs(j) {
		if spec.NetworkMode == "" {
			specs = append(specs, spec)
		} else if owner := spec.NetworkOf(); owner != "" {
			specs = append(specs, namespaceSpecs(jobs, jobs[owner], append(seen, j))...)
		}
	}
	return specs
}

// wantedSpecs returns the current specification of j, and the stable one if j has canaries.
func wantedSpecs(j *record.Job) []*api.Job {
	if j.HasCanaries() {
		return []*api.Job{&j.Spec, j.Previous}
	}
	return []*api.Job{&j.Spec}
}

// Networks lists the networks that jobs name, stopped ones included.
func Networks(w *world.World) api.NetworkList {
	list := api.NetworkList{Isolated: w.Index.Isolation.Isolated, Networks: []api.Network{}, Jobs: Attachments(w.Index.Jobs)}

	jobsOn := map[string][]string{}
	for _, job := range slices.Sorted(maps.Keys(list.Jobs)) {
		for _, network := range list.Jobs[job].Networks {
			jobsOn[network] = append(jobsOn[network], job)
		}
	}

	internal := internalNetworks(w.Index.Jobs)
	for _, name := range slices.Sorted(maps.Keys(jobsOn)) {
		list.Networks = append(list.Networks, api.Network{Name: name, Jobs: jobsOn[name], InternalBy: internal[name]})
	}
	return list
}

// Denials adds up what several nodes have counted, sorted by client and service. It leaves out pairs that share a network by now, and
// services that are gone. Clients that are gone stay, since a one-off command is removed as soon as it has failed.
func Denials(jobs map[string]api.Attachment, counted []api.Denial) []api.Denial {
	byPair := func(a, b api.Denial) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) }
	sums := []api.Denial{}
	for _, d := range slices.SortedFunc(slices.Values(counted), byPair) {
		if to, exists := jobs[d.To]; !exists || jobs[d.From].Reaches(to) {
			continue
		}
		if len(sums) == 0 || byPair(sums[len(sums)-1], d) != 0 {
			sums = append(sums, api.Denial{From: d.From, To: d.To})
		}
		sum := &sums[len(sums)-1]
		sum.Count += d.Count
		if d.Last.After(sum.Last) {
			sum.Last = d.Last
		}
	}
	return sums
}
