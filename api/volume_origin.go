package api

import "slices"

// LabelOneOff marks a one-off command of a project, which is none of its services.
const LabelOneOff = "orch.one-off"

// The origins of a named volume, see [VolumeCopy.Origin].
const (
	OriginProject = "project" // orch created it for the services of VolumeCopy.Project
	OriginManual  = "manual"  // orch created it for no project, as with orch volume create
	OriginAdopted = "adopted" // it existed before orch used it, even if orch has since moved or copied it
	OriginUnknown = "unknown" // an earlier release, a one-off command or an external mount created it
)

// WritesVolume reports whether some task of j mounts the named volume writable.
func (j Job) WritesVolume(name string) bool {
	return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.Named() && !v.ReadOnly && v.matchesName(name) })
}

// DeclaresVolume reports whether j mounts the named volume as its own or its project's. An external volume belongs to neither, and a
// one-off command may mount any volume.
func (j Job) DeclaresVolume(name string) bool {
	isExternal := func(v Volume) bool { return v.External && v.matchesName(name) }
	return j.Labels[LabelOneOff] == "" && j.Mounts(name) && !slices.ContainsFunc(j.Volumes, isExternal)
}
