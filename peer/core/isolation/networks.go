package isolation

import (
	"cmp"
	"maps"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/index"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// internalNetworks returns the networks that an active job marks as internal. Each maps to the name of that job, or to the
// alphabetically first of several.
func internalNetworks(jobs index.Map[*record.Job]) map[string]string {
	markers := map[string]string{}
	for name, job := range jobs.All() {
		for _, network := range markedBy(job) {
			if markers[network] == "" || name < markers[network] {
				markers[network] = name
			}
		}
	}
	return markers
}

// markedBy returns the networks that a job, which may be nil, makes internal for all jobs.
func markedBy(job *record.Job) []string {
	// Ignore batch jobs, because a finished step or one-off command keeps the settings of an earlier deploy.
	if job == nil || !job.ShouldRun() || job.Lifecycle().Batch {
		return nil
	}
	return markedInternal(activeSpecs(job))
}

// markedInternal returns the networks that any of the specs marks as internal.
func markedInternal(specs []*api.Job) []string {
	var networks []string
	for _, spec := range specs {
		networks = append(networks, spec.InternalNetworks()...)
	}
	return networks
}

// Attachments returns the network attachment of each job, keyed by job name. Removed jobs are omitted.
func Attachments(jobs index.Map[*record.Job]) map[string]api.Attachment {
	internal := internalNetworks(jobs)
	all := make(map[string]api.Attachment, jobs.Len())
	for name, j := range jobs.All() {
		if !j.Removed {
			all[name] = attachmentOf(jobs, j, func(network string) bool { return internal[network] != "" })
		}
	}
	return all
}

// attachmentOf returns the networks of the job's tasks, and whether the tasks use the host network or have only internal
// networks. isMarked reports whether any job marks a network as internal.
func attachmentOf(jobs index.Map[*record.Job], job *record.Job, isMarked func(network string) bool) api.Attachment {
	specs := namespaceSpecs(jobs, job, nil)
	attachment := api.Attachment{Host: allUseHostNetwork(specs), Networks: networksOf(specs)}
	if attachment.Host || len(attachment.Networks) == 0 {
		return attachment
	}

	// Networks that the job itself marks as internal always count, so that its tasks do not gain egress while they stop.
	ownInternal := markedInternal(specs)
	for _, network := range attachment.Networks {
		isInternal := isMarked(network) || slices.Contains(ownInternal, network)
		if !isInternal {
			return attachment
		}
	}

	attachment.Internal = true
	return attachment
}

// allUseHostNetwork reports whether there is at least one spec, and all specs use the host's network.
func allUseHostNetwork(specs []*api.Job) bool {
	for _, spec := range specs {
		onHost := spec.Driver == "process" || slices.Contains(spec.HostNamespaces, "network")
		if !onHost {
			return false
		}
	}
	return len(specs) > 0
}

// networksOf returns the networks of all specs, sorted and without duplicates.
func networksOf(specs []*api.Job) []string {
	var networks []string
	for _, spec := range specs {
		networks = append(networks, spec.Networks()...)
	}
	slices.Sort(networks)
	return slices.Compact(networks)
}

// namespaceSpecs returns the specs that decide which networks the job's tasks are on. These are the job's own, unless it
// shares the network of another job. visited lists the jobs followed so far, and is nil at first.
func namespaceSpecs(jobs index.Map[*record.Job], job *record.Job, visited []*record.Job) []*api.Job {
	if job == nil || job.Removed {
		return nil
	}
	if slices.Contains(visited, job) {
		// Users have configured a cycle.
		return nil
	}

	var specs []*api.Job
	for _, spec := range activeSpecs(job) {
		if spec.NetworkMode == "" {
			specs = append(specs, spec)
			continue
		}

		// A sidecar uses the namespace of the job whose network it joins.
		if owner := spec.NetworkOf(); owner != "" {
			ownerSpecs := namespaceSpecs(jobs, jobs.Get(owner), append(visited, job))
			specs = append(specs, ownerSpecs...)
		}
	}
	return specs
}

// activeSpecs returns the job's current spec and, during a canary deployment, also its stable spec.
func activeSpecs(j *record.Job) []*api.Job {
	if j.HasCanaries() {
		return []*api.Job{&j.Spec, j.Previous}
	}
	return []*api.Job{&j.Spec}
}

// Networks lists the networks that any job refers to, including stopped jobs.
func Networks(w *world.World) api.NetworkList {
	attachments := Attachments(w.Index.Jobs)
	jobsByNetwork := map[string][]string{}
	for _, job := range slices.Sorted(maps.Keys(attachments)) {
		for _, network := range attachments[job].Networks {
			jobsByNetwork[network] = append(jobsByNetwork[network], job)
		}
	}

	internal := internalNetworks(w.Index.Jobs)
	networks := []api.Network{}
	for _, name := range slices.Sorted(maps.Keys(jobsByNetwork)) {
		networks = append(networks, api.Network{Name: name, Jobs: jobsByNetwork[name], InternalBy: internal[name]})
	}

	setting := &w.Index.Isolation
	return api.NetworkList{
		Isolated: setting.Isolated, Chosen: setting.IsChosen(), Limited: setting.IsLimited(), Networks: networks, Jobs: attachments,
	}
}

// Denials adds up the blocked connections that several nodes have counted. It returns a sorted list with one entry per
// client and service, and omits the pairs that are allowed to connect by now.
func Denials(jobs map[string]api.Attachment, counted []api.Denial) []api.Denial {
	sorted := slices.Clone(counted)
	slices.SortFunc(sorted, comparePairs)

	sums := []api.Denial{}
	for _, denial := range sorted {
		if !isStillDenied(jobs, denial) {
			continue
		}

		startsNewPair := len(sums) == 0 || comparePairs(sums[len(sums)-1], denial) != 0
		if startsNewPair {
			sums = append(sums, api.Denial{From: denial.From, To: denial.To})
		}

		sum := &sums[len(sums)-1]
		sum.Count += denial.Count
		if denial.Last.After(sum.Last) {
			sum.Last = denial.Last
		}
	}
	return sums
}

// comparePairs orders denials by client, and then by service.
func comparePairs(a, b api.Denial) int {
	return cmp.Or(cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
}

// isStillDenied reports whether the denial's service exists and shares no network with the client. The client need not
// exist, because a one-off command is removed as soon as it fails.
func isStillDenied(jobs map[string]api.Attachment, denial api.Denial) bool {
	service, exists := jobs[denial.To]
	return exists && !jobs[denial.From].Reaches(service)
}
