package dashboard

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/exitae337/orchestergo/api"
)

// volumesView shows all named volumes, or the one with the name Only.
type volumesView struct {
	Only    string
	Project string // to whose jobs the list is limited
	Alerts  alertList
	Volumes []volume
}

// A volume is all that the nodes have under one name.
type volume struct {
	Name    string
	Jobs    []string
	Alerted bool
	Places  []place
}

// A place is a volume, or a copy of it, on one node.
type place struct {
	api.VolumeCopy
	Size string // "" if it is not known
}

// isInUse reports whether tasks use the data on the disk of this node.
func (p place) isInUse() bool { return !p.Copy && !p.Shared && p.Used && len(p.Jobs) > 0 }

// Word says what the data on this node are for.
func (p place) Word() string {
	switch {
	case p.Copy:
		return "copy"
	case p.Shared:
		return "on the network"
	case p.isInUse():
		return "in use"
	}
	return "not in use"
}

// Oldest returns the earliest moment that the copy can bring back, or the zero time.
func (p place) Oldest() time.Time {
	if len(p.Past) == 0 {
		return time.Time{}
	}
	return p.Past[0]
}

// Uncopied reports whether tasks use the volume on a node, and no other node has a copy.
func (v volume) Uncopied() bool {
	return slices.ContainsFunc(v.Places, place.isInUse) &&
		!slices.ContainsFunc(v.Places, func(p place) bool { return p.Copy })
}

func (p *Page) volumes(ctx context.Context, r request) (view, error) {
	f, err := p.newFilter(ctx, r, "volumes")
	if err != nil {
		return view{}, err
	}
	all, err := p.service.Volumes(ctx)
	all = redacted(ctx, all)
	v := volumesView{
		Project: f.Project,
		Alerts:  r.alerts.where(func(a api.Alert) bool { return a.Volume != "" && f.passesAlert(a) }).first(headlineAlerts),
		Volumes: slices.DeleteFunc(byName(all, r.alerts), func(v volume) bool { return !f.passes(v.Jobs...) }),
	}
	p.addSizes(ctx, v.Volumes)
	return view{Title: "Volumes", Tab: "volumes", Name: "volumes.html", Data: v, Filter: f}, err
}

func (p *Page) volume(ctx context.Context, r request) (view, error) {
	name := r.Get("volume")
	all, err := fetch(ctx, p.service.Volume, name)
	v := volumesView{Only: name, Alerts: r.alerts.where(func(a api.Alert) bool { return a.Volume == name }), Volumes: byName(all, r.alerts)}
	p.addSizes(ctx, v.Volumes)
	return view{Title: name, Tab: "volumes", Name: "volumes.html", Data: v}, err
}

// volumesOf returns the named volumes that a job mounts, or none if the nodes do not tell them in time.
func (p *Page) volumesOf(ctx context.Context, job api.Job, alerts alertList) []volume {
	if !slices.ContainsFunc(job.Volumes, api.Volume.Named) {
		return nil // spare all nodes the question
	}
	ctx, cancel := context.WithTimeout(ctx, extraWait)
	defer cancel()
	all, err := p.service.Volumes(ctx)
	all = redacted(ctx, all)
	if err != nil {
		return nil
	}
	volumes := byName(slices.DeleteFunc(all, func(c api.VolumeCopy) bool { return !slices.Contains(c.Jobs, job.Name) }), alerts)
	p.addSizes(ctx, volumes)
	return volumes
}

// lazyVolumes returns a function that lists the volumes on its first call. It does without the details that slow nodes would add.
func (p *Page) lazyVolumes(ctx context.Context) func() []api.VolumeCopy {
	return sync.OnceValue(func() []api.VolumeCopy {
		ctx, cancel := context.WithTimeout(ctx, silentWait)
		defer cancel()
		all, _ := p.service.Volumes(ctx) // a volume that is not listed counts as unknown
		return all
	})
}

// A volumeSizer is a service that measures the named volumes of a node.
type volumeSizer interface {
	VolumeSizes(ctx context.Context, node api.NodeID) (map[string]api.Bytes, error)
}

// addSizes sets the sizes that the nodes report in time.
func (p *Page) addSizes(ctx context.Context, volumes []volume) {
	source, isNode := p.service.(volumeSizer)
	if !isNode {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, extraWait)
	defer cancel()

	byNode := map[api.NodeID][]*place{}
	for _, v := range volumes {
		for i, at := range v.Places {
			if !at.Copy {
				byNode[at.Node] = append(byNode[at.Node], &v.Places[i])
			}
		}
	}

	var calls sync.WaitGroup
	for node, places := range byNode {
		calls.Go(func() {
			sizes, _ := source.VolumeSizes(ctx, node) // the page does without them
			for _, at := range places {
				if bytes, known := sizes[at.Name]; known {
					at.Size = size(bytes)
				}
			}
		})
	}
	calls.Wait()
}

// byName groups the entries of a list of volumes, in which those of one name follow each other.
func byName(all []api.VolumeCopy, alerts alertList) (volumes []volume) {
	alerted := map[string]bool{}
	for _, a := range alerts.Rows {
		alerted[a.Volume] = true
	}
	for _, c := range all {
		if len(volumes) == 0 || volumes[len(volumes)-1].Name != c.Name {
			volumes = append(volumes, volume{Name: c.Name, Jobs: c.Jobs, Alerted: alerted[c.Name]})
		}
		v := &volumes[len(volumes)-1]
		v.Places = append(v.Places, place{VolumeCopy: c})
	}
	return volumes
}
