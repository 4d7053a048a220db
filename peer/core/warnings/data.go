package warnings

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/sharing"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/volumes"
	"github.com/exitae337/orchestergo/peer/core/volumes/policy"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// effectCodes has the effects on data that a user may not intend.
var effectCodes = map[api.DataEffect]api.WarningCode{
	api.DataLeft:    api.WarnDataLeft,
	api.DataOther:   api.WarnOtherData,
	api.DataBarred:  api.WarnDataBarred,
	api.CopiesEnded: api.WarnCopiesDeleted,
}

// searchCodes is like effectCodes for the results of a search for existing volumes.
var searchCodes = map[api.DataEffect]api.WarningCode{
	api.DataUndecided:  api.WarnDataUncertain,
	api.DataDenied:     api.WarnDataUncertain,
	api.DataExcluded:   api.WarnDataUncertain,
	api.DataUnsearched: api.WarnDataUncertain,
	api.DataMissing:    api.WarnDataUncertain,
}

// LeavesDataAlone reports whether two specifications agree in everything that decides which data and copies a task has.
func LeavesDataAlone(old, next api.Job) bool {
	old, next = old.Spec(), next.Spec()
	sameMounts := reflect.DeepEqual(next.Volumes, old.Volumes) && slices.Equal(next.Scratch, old.Scratch) &&
		slices.Equal(next.Tmpfs, old.Tmpfs)
	return sameMounts && next.Type == old.Type && next.Copies == old.Copies
}

// dataEffects warns of data that the tasks leave behind or miss, and of deleted copies.
func (w Write) dataEffects() []api.Warning {
	isNewAndStateless := w.Old == nil && len(w.Next.Spec.Volumes) == 0
	if w.Next.Removed || isNewAndStateless || LeavesDataAlone(*w.oldSpec(), w.Next.Spec) {
		return nil
	}

	// A directory that was barred before is no reason to refuse another change.
	effects := slices.DeleteFunc(volumes.Preview(w.World(), w.Next), func(data api.PlanData) bool {
		return data.Effect == api.DataBarred && slices.Contains(w.oldSpec().Data(), data.Source)
	})
	return ofEffects(effects, effectCodes)
}

// OfSearch returns the warnings for the search results in the plan of a dry run. A write does not wait for that search.
func OfSearch(effects []api.PlanData) []api.Warning { return limited(ofEffects(effects, searchCodes)) }

func ofEffects(effects []api.PlanData, codes map[api.DataEffect]api.WarningCode) (warnings []api.Warning) {
	for _, data := range effects {
		if code := codes[data.Effect]; code != "" {
			warnings = append(warnings, api.Warning{Code: code, Subject: data.Source, Detail: data.Detail, Hint: data.Hint})
		}
	}
	return warnings
}

// leftAnonymous warns of the anonymous volumes of a removed service, which no other service inherits.
func (w Write) leftAnonymous() (warnings []api.Warning) {
	if !w.Next.Removed || w.Old.Lifecycle().Batch {
		return nil
	}

	view := w.World()
	for slot := range w.Old.Replicas() {
		key := w.Old.Slot(slot)
		set := view.MountedAnonymous(w.Old, key)
		if set == nil {
			continue
		}

		for _, volume := range set.Volumes {
			isCreated := volume.Name != ""
			if !isCreated || w.Old.Spec.IsDisposable(volume.Storage()) {
				continue
			}
			detail := reason.New(reason.PlanAnonymousLeft, key, volume.Path, volume.Name, view.NameOf(set.Node))
			hint := reason.New(reason.PlanAnonymousHint, volume.Name, volume.Path)
			warnings = append(warnings, one(api.WarnDataLeft, volume.Name, detail.String(), hint.String())...)
		}
	}
	return warnings
}

// setsMounts reports whether the write creates a job with mounts, or changes them.
func (w Write) setsMounts() bool {
	return !w.Next.Removed && len(w.Next.Spec.Volumes) > 0 && !reflect.DeepEqual(w.oldSpec().Volumes, w.Next.Spec.Volumes)
}

// mountedVolumes lists the primaries and copies of the named volumes of the job's first task.
func (w Write) mountedVolumes() (entries []api.VolumeCopy) {
	for _, mount := range w.Next.Spec.NamedVolumes(0) {
		found, _ := status.Volumes(w.World(), mount.Source) // a new volume has no entries
		entries = append(entries, found...)
	}
	return entries
}

// splitVolumes warns if the job's first task cannot start, because its volumes are on different machines.
func (w Write) splitVolumes() []api.Warning {
	if !w.setsMounts() {
		return nil
	}

	job := w.Next.Spec
	needed := job.BindingVolumes(0)
	primaries := slices.DeleteFunc(w.mountedVolumes(), func(v api.VolumeCopy) bool {
		return !v.Used || v.Shared || !slices.Contains(needed, v.Name)
	})
	apart := slices.IndexFunc(primaries, func(v api.VolumeCopy) bool { return v.Engine != primaries[0].Engine })
	if apart < 0 {
		return nil
	}

	a, b := primaries[0], primaries[apart]
	detail := fmt.Sprintf("job %s cannot start, because volume %s is on node %s and volume %s is on node %s",
		job.Name, a.Name, a.NodeName, b.Name, b.NodeName)
	return one(api.WarnDataSplit, job.Name, detail, reason.New(reason.TryJoinVolumes, job.Name).String())
}

func (w Write) foreignVolumes() (warnings []api.Warning) {
	if !w.setsMounts() {
		return nil
	}

	for _, volume := range w.mountedVolumes() {
		if isNameClash(w.Next.Spec.Project(), w.Next.Spec, volume) {
			detail := fmt.Sprintf("job %s uses the volume %s of project %s", w.Next.Spec.Name, volume.Name, volume.Project)
			const hint = "to give it a separate volume, choose another name"
			warnings = append(warnings, one(api.WarnForeignVolume, volume.Name, detail, hint)...)
		}
	}
	return warnings
}

// isNameClash reports whether a job starts to use a volume that is named after its project, but belongs to another one. The volume
// db_data of shop has the same name as the volume data of shop_db.
func isNameClash(project string, job api.Job, volume api.VolumeCopy) bool {
	isOfOther := volume.Used && volume.Project != "" && volume.Project != project
	isNamedAfterBoth := strings.HasPrefix(volume.Name, project+"_") && strings.HasPrefix(volume.Name, volume.Project+"_")
	return isOfOther && isNamedAfterBoth && job.DeclaresVolume(volume.Name) && !slices.Contains(volume.Jobs, job.Name)
}

// networkVolume warns if a job for which [mayRunTwice] is true writes to a network volume, such as NFS.
func (w Write) networkVolume() []api.Warning {
	next := w.Next.Spec
	isNewRisk := w.setsMounts() || !mayRunTwice(*w.oldSpec())
	if w.Next.Removed || !mayRunTwice(next) || !isNewRisk {
		return nil
	}

	entries := w.mountedVolumes()
	for _, mount := range next.WrittenVolumes() {
		shared := slices.ContainsFunc(entries, func(v api.VolumeCopy) bool { return v.Name == mount.For(0).Source && v.Shared })
		if mount.Anywhere() || shared && !next.StaysOnNode(mount.Source) {
			detail := fmt.Sprintf("job %s writes to the network volume %s. If a task's node becomes unreachable, "+
				"the task and its replacement may write to the same files", next.Name, mount.Source)
			const hint = "to prevent this (required for databases), use --on-partition freeze (x-orch-on-partition in a Compose file)"
			return one(api.WarnNetworkVolume, mount.Source, detail, hint)
		}
	}
	return nil
}

// mayRunTwice reports whether the job is a service whose only task writes to a volume, and is replaced while its node is unreachable.
func mayRunTwice(job api.Job) bool {
	_, isServer := sharing.DatabaseOf(job) // which is frozen on a network volume
	return job.Type == api.ServiceJob && job.Replicas == 1 && !job.Frozen() && !isServer && len(job.WrittenVolumes()) > 0
}

// blockedStep refuses a pre_start step that its node would refuse to start.
func (w Write) blockedStep() []api.Warning {
	if !w.Next.ShouldRun() || !world.IsPreStartStep(&w.Next.Spec) {
		return nil
	}

	data := policy.DataBlockingStep(w.World(), &w.Next.Spec)
	if data == "" {
		return nil
	}
	service := w.Next.Spec.Labels[api.LabelPreStartOf]
	return one(api.WarnStepBlocked, data, reason.New(reason.StepBlocked, data, service).String(),
		reason.New(reason.TryStopForStep, service).String())
}
