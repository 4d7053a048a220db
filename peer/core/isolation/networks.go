package isolation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// internalNetworks returns the networks that an active job marks as internal, each mapped to the first such job by name. Batch jobs are
// ignored, because a finished step or one-off command keeps the settings of an earlier deploy.
func internalNetworks(jobs map[string]*record.Job) map[string]string {
	markedBy := map[string]string{}
	for name, j := range jobs {
		if !j.ShouldRun() || j.Lifecycle().Batch {
			continue
		}
		for _, spec := range wantedSpecs(j) {
			for _, network := range spec.InternalNetworks() {
				if markedBy[network] == "" || name < markedBy[network] {
					markedBy[network] = name
				}
			}
		}
	}
	return markedBy
}

// Attachments returns the network attachment of each job, keyed by job name. Removed jobs are omitted.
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

// attachmentOf returns the networks that the job's tasks are attached to, and whether the tasks use the host network or have only internal
// networks. The map of internal networks comes from [internalNetworks]. A network that the job itself marks as internal always counts as
// internal, so that its tasks do not gain egress while they stop.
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

	allowsEgress := func(network string) bool { return internal[network] == "" && !slices.Contains(marked, network) }
	a.Internal = !a.Host && len(a.Networks) > 0 && !slices.ContainsFunc(a.Networks, allowsEgress)
	return a
}

// namespaceSpecs returns the job specs that define the network namespaces of the job's tasks. These are the job's own specs or, for a
// sidecar, the specs of the job whose network it joins. The visited list stops the recursion if users have configured a cycle.
func namespaceSpecs(jobs map[string]*record.Job, j *record.Job, visited []*record.Job) (specs []*api.Job) {
	if j == nil || j.Removed || slices.Contains(visited, j) {
		return nil
	}
	for _, spec := range wantedSpecs(j) {
		if spec.NetworkMode == "" {
			specs = append(specs, spec)
		} else if owner := spec.NetworkOf(); owner != "" {
			specs = append(specs, namespaceSpecs(jobs, jobs[owner], append(visited, j))...)
		}
	}
	return specs
}

// wantedSpecs returns the job's current spec and, during a canary deployment, also its stable spec.
func wantedSpecs(j *record.Job) []*api.Job {
	if j.HasCanaries() {
		return []*api.Job{&j.Spec, j.Previous}
	}
	return []*api.Job{&j.Spec}
}

// Networks lists the networks that any job refers to, including stopped jobs.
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

// Denials sums the denied connections counted by several nodes, and returns one entry per client and service, sorted. It omits pairs that
// now share a network, and services that no longer exist. Clients that no longer exist are kept, because a one-off command is removed as
// soon as it fails.
func Denials(jobs map[string]api.Attachment, counted []api.Denial) []api.Denial {
	byPair := func(a, b api.Denial) int { return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To)) }
	sums := []api.Denial{}
	for _, d := range slices.SortedFunc(slices.Values(counted), byPair) {
		if to, exists := jobs[d.To]; !exists || jobs[d.From].Reaches(to) {
			continue
		}

		// The input is sorted, so the entries of one pair are adjacent.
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
