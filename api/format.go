package api

import (
	"slices"
)

// The formats in which jobs are stored. The first release knows only FormatOne, and the second one FormatTwo. Its nodes
// leave jobs of later formats alone: they neither place nor run their tasks.
const (
	FormatOne   = 1
	FormatTwo   = 2
	FormatThree = 3
)

// later is something that only format three has: a new field, or a value that nodes of the second
// release would take for something else.
type later struct {
	in   func(Job) bool      // reports whether the job asks for it
	keep func(to, from *Job) // sets the field of to, which is empty, to its value in from; nil without a new field
}

// ofFormatThree is all that only format three has.
var ofFormatThree = []later{
	{func(j Job) bool { return j.NetworkMode != "" }, ofContainer(func(to, from *Job) { to.NetworkMode = from.NetworkMode })},
	{func(j Job) bool { return len(j.Ports) > 64 }, nil}, // earlier nodes refuse such jobs
	{func(j Job) bool { return j.PidsLimit != 0 }, ofContainer(func(to, from *Job) { to.PidsLimit = from.PidsLimit })},
	{in: func(j Job) bool { // the second release would open the port on all addresses
		return slices.ContainsFunc(j.Ports, func(p Port) bool { return p.Ingress() && p.HostIP != "" })
	}},
	{func(j Job) bool { return slices.ContainsFunc(j.Ports, func(p Port) bool { return p.ProxyProtocol }) }, keepProxyProtocol},
	{func(j Job) bool { return slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.Data != "" }) }, keepVolumeData},
	{in: func(j Job) bool { return slices.ContainsFunc(j.Volumes, Volume.placedAnew) }},
	{in: func(j Job) bool { return slices.ContainsFunc(j.Volumes, Volume.OfCopy) }},                          // the second release knows no such type
	{in: func(j Job) bool { return j.Frozen() && slices.ContainsFunc(j.WrittenVolumes(), Volume.Anywhere) }}, // see Home in package core
	{in: Job.mayRest}, // the second release would start its tasks again for ever
	{in: func(j Job) bool { return j.Healthcheck.HTTP != "" && j.Healthcheck.HTTP[0] != ':' }}, // it would never find the port
	{func(j Job) bool { return j.TTY }, ofContainer(func(to, from *Job) { to.TTY = from.TTY })},
	{func(j Job) bool { return j.Attended }, ofContainer(func(to, from *Job) { to.Attended = from.Attended })},
	{func(j Job) bool { return j.NewPrivileges }, ofContainer(func(to, from *Job) { to.NewPrivileges = from.NewPrivileges })},
	{func(j Job) bool { return j.Schedule != "" }, func(to, from *Job) {
		if to.Type == from.Type {
			to.Schedule, to.TimeZone = from.Schedule, from.TimeZone
		}
	}},
	{func(j Job) bool { return j.Copies != 0 }, keepCopies}, // the second release would leave the copies behind
	{func(j Job) bool { return !j.GPUs.IsZero() }, ofContainer(func(to, from *Job) { to.GPUs = from.GPUs })},
}

// ofContainer returns a function that keeps an option of a container, unless the job becomes a process.
func ofContainer(keep func(to, from *Job)) func(to, from *Job) {
	return func(to, from *Job) {
		if to.Driver == from.Driver {
			keep(to, from)
		}
	}
}

// keepProxyProtocol keeps it for the ports that to still has.
func keepProxyProtocol(to, from *Job) {
	to.Ports = slices.Clone(to.Ports)
	for i := range to.Ports {
		with := to.Ports[i]
		with.ProxyProtocol = true
		if slices.Contains(from.Ports, with) {
			to.Ports[i] = with
		}
	}
}

// keepVolumeData keeps it for the volumes that to still has.
func keepVolumeData(to, from *Job) {
	to.Volumes = slices.Clone(to.Volumes)
	for i := range to.Volumes {
		v := &to.Volumes[i]
		at := slices.IndexFunc(from.Volumes, func(o Volume) bool { return o.Type == v.Type && o.Source == v.Source && o.Driver == v.Driver })
		if at >= 0 {
			v.Data = from.Volumes[at].Data
		}
	}
}

// Format returns the oldest format that has everything that j needs, of those that the nodes of a cluster know. The
// job is stored in that format, so that nodes that would run it wrongly do not run it at all.
func (j Job) Format() int {
	for _, l := range ofFormatThree {
		if l.in(j) {
			return FormatThree
		}
	}
	return FormatTwo
}

// Replacing returns the specification j as it is to replace old.
//
// A client cannot read fields of formats later than o.Format, so when it sends back a job that it
// has read, they are empty. Where they are empty, the result has the values of old.
func (o WriteOptions) Replacing(old, j Job) Job {
	if o.Knows(FormatThree) {
		return j
	}
	for _, l := range ofFormatThree {
		if l.keep != nil && l.in(old) && !l.in(j) {
			l.keep(&j, &old)
		}
	}
	if o.Knows(FormatTwo) {
		return j
	}
	j.Ports = slices.Clone(j.Ports)
	for i := range j.Ports {
		p := &j.Ports[i]
		at := slices.IndexFunc(old.Ports, func(o Port) bool {
			return o.Target == p.Target && o.Published == p.Published && o.Protocol == p.Protocol
		})
		if p.HostIP == "" && at >= 0 {
			p.HostIP = old.Ports[at].HostIP
		}
	}
	j.Volumes = slices.Clone(j.Volumes)
	for i := range j.Volumes {
		v := &j.Volumes[i]
		at := slices.IndexFunc(old.Volumes, func(o Volume) bool { return o.Type == v.Type && o.Source == v.Source && o.Target == v.Target })
		if v.Driver == "" && len(v.Options) == 0 && at >= 0 {
			v.Driver, v.Options = old.Volumes[at].Driver, old.Volumes[at].Options
		}
		v.External = v.External || at >= 0 && old.Volumes[at].External
	}
	j.Update = j.Update.or(old.Update)
	if len(j.Scratch) == 0 {
		j.Scratch = slices.DeleteFunc(slices.Clone(old.Scratch), func(dir string) bool {
			return !slices.ContainsFunc(j.Volumes, func(v Volume) bool { return v.isIn(dir) })
		})
	}
	if j.Digest == "" && j.Image == old.Image {
		j.Digest = old.Digest
	}
	if j.Driver == old.Driver {
		if len(j.Secrets) == 0 {
			j.Secrets = old.Secrets
		}
		j.ContainerOptions = j.ContainerOptions.or(old.ContainerOptions)
		if len(j.CapAdd) == 0 {
			j.CapAdd = old.CapAdd
		}
		if len(j.Needs) == 0 {
			j.Needs = old.Needs
		}
		if j.Healthcheck.IsZero() {
			j.Healthcheck = old.Healthcheck
		}
	}
	j.keepPlacement(old)
	return j
}
