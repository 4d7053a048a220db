package core

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/flow"
	"github.com/exitae337/orchestergo/peer/core/record"
)

// CreateVolume returns a flow by which this node makes a named volume before a task needs it, or takes one that its engine
// has already. From then on, tasks that mount it run here. If another node has one of that name, the flow fails with an
// ElsewhereError. The volume notes the project, unless that is "". The flow calls done when it ends.
func (c *Core) CreateVolume(driver string, v api.Volume, project string, done func(error)) *flow.Flow {
	return c.flow(func(f *nodeFlow) { done(f.createVolume(driver, v, project)) }).Flow
}

func (f *nodeFlow) createVolume(driver string, v api.Volume, project string) error {
	spec := &api.Job{Volumes: []api.Volume{v}, Replicas: 1, Labels: map[string]string{api.LabelProject: project}}
	err := f.makeVolumes(driver, record.SlotKey{}, func() ([]ToMake, error) { return f.core.volumesFor(spec, 0, f.Now) })
	if err != nil {
		return err
	}
	made := f.core.index.Volume(record.VolumeKey{Name: v.Source, Engine: f.core.engine})
	if made == nil || !made.Unused {
		return nil
	}
	next := *made
	next.Unused, next.Stamp = false, f.core.writer.Next(made.Stamp) // else a task that fails to start would give it up
	_, err = f.StoreVolumes(&next)
	return err
}
