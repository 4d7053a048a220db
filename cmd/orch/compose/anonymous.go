package compose

import (
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"github.com/exitae337/orchestergo/api"
)

// An anonymous volume has one of two names. As PROJECT-SERVICE_PATH it follows its task, see [api.AnonymousVolume]. As
// PROJECT_SERVICE_PATH it is an ordinary named volume, which ties the services that share it by volumes_from to one node, on nodes of any
// release. The name is chosen once, and from then on the cluster decides: another name would hide the data.

// isAnonymous reports whether v is a volume without a name.
func isAnonymous(v types.ServiceVolumeConfig) bool {
	return v.Type == types.VolumeTypeVolume && v.Source == ""
}

// mountAnonymous fills in v, the mount of an anonymous volume.
func (p part) mountAnonymous(v *api.Volume) {
	v.Source = api.AnonymousVolume(p.volumeOwner(), v.Target).Source

	// All that is mounted below a scratch path is scratch too. So a volume that has data below it stays an ordinary one.
	hasData := func(other types.ServiceVolumeConfig) bool {
		below := strings.HasPrefix(path.Clean(other.Target), v.Target+"/")
		return below && other.Type == types.VolumeTypeVolume && other.Source != ""
	}
	if !slices.ContainsFunc(p.Volumes, hasData) {
		p.job.Scratch = append(p.job.Scratch, v.Target)
	}
}

// Stored is what a cluster has of a project.
type Stored struct {
	Jobs    map[string]api.Job // by name
	Volumes []api.VolumeCopy
}

// HasAnonymous reports whether an enabled service has an anonymous volume.
func (p *Project) HasAnonymous() bool {
	for _, s := range p.Services {
		if slices.ContainsFunc(s.Volumes, isAnonymous) {
			return true
		}
	}
	return false
}

// NameAnonymous gives those anonymous volumes of plan the name of a shared volume that have it in the cluster, or are new and shared.
// OneOff names a service that runs as a one-off command, and so gets new volumes in any case.
func (p *Project) NameAnonymous(plan *Plan, has Stored, oneOff string) {
	for _, name := range p.ServiceNames() {
		for _, shared := range p.SharedNames(name) {
			own := api.AnonymousVolume(JobName(p.Name, name), shared.Target)
			if p.takesSharedName(p.Services[name], own, shared, has) {
				plan.mountShared(JobName(p.Name, name), own, shared, oneOff)
			}
		}
	}
}

// SharedNames returns the anonymous volumes of the named service under the names that they have as shared volumes.
func (p *Project) SharedNames(service string) (all []api.Volume) {
	for _, v := range p.Services[service].Volumes {
		if isAnonymous(v) && !p.IsStep(service) {
			all = append(all, api.AnonymousVolume(p.Name+"_"+service, path.Clean(v.Target)))
		}
	}
	return all
}

// AnonymousNames returns the anonymous volumes of the named service under both names that they can have.
func (p *Project) AnonymousNames(service string) (all []api.Volume) {
	for _, shared := range p.SharedNames(service) {
		all = append(all, shared, api.AnonymousVolume(JobName(p.Name, service), shared.Target))
	}
	return all
}

// takesSharedName reports whether the anonymous volume of s that can have the names of own and shared gets that of shared.
func (p *Project) takesSharedName(s types.ServiceConfig, own, shared api.Volume, has Stored) bool {
	stored := has.Jobs[JobName(p.Name, s.Name)]
	if stored.Mounts(own.Source) != stored.Mounts(shared.Source) {
		return stored.Mounts(shared.Source)
	}

	exists := func(v api.Volume) bool {
		return slices.ContainsFunc(has.Volumes, func(known api.VolumeCopy) bool { return known.Name == v.Source })
	}
	if exists(own) != exists(shared) {
		return exists(shared)
	}
	return p.isShared(s.Name) && s.GetScale() <= 1 // several tasks each need a volume of their own
}

// mountShared has the job owner, its steps of pre_start and the services with its volumes mount shared in place of own.
func (p *Plan) mountShared(owner string, own, shared api.Volume, oneOff string) {
	for i := range p.Services {
		s := &p.Services[i]
		job := &s.Job

		at := slices.IndexFunc(job.Volumes, func(v api.Volume) bool { return v.Source == own.Source && v.Target == own.Target })
		if at >= 0 && s.Name != oneOff {
			job.Volumes[at].Source = shared.Source
			if entry := slices.Index(job.Scratch, own.Target); entry >= 0 {
				job.Scratch = slices.Delete(job.Scratch, entry, entry+1)
			}
		}

		for _, source := range job.VolumesFrom() {
			if source.Job == owner && !job.MountsAt(shared.Target) {
				mount := shared
				mount.ReadOnly = source.ReadOnly
				job.Volumes = append(job.Volumes, mount)
			}
		}
	}
}
