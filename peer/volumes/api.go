package volumes

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core"
	"github.com/exitae337/orchestergo/peer/core/alerts"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
	"github.com/exitae337/orchestergo/peer/core/status"
	"github.com/exitae337/orchestergo/peer/core/world"
	"github.com/exitae337/orchestergo/peer/internal/rpc"
	"github.com/exitae337/orchestergo/peer/internal/state"
	"github.com/exitae337/orchestergo/runtime/util/timing"
)

// Volumes lists named volumes, see api.Service.
func (m *Manager) Volumes(ctx context.Context) ([]api.VolumeCopy, error) {
	return m.volumes(ctx, "")
}

// Volume lists the primary and the replicas of one named volume, see api.Service.
func (m *Manager) Volume(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "invalid volume name %.80q", name)
	}
	return m.volumes(ctx, name)
}

func (m *Manager) volumes(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if err := m.state.Ready(); err != nil {
		return nil, err
	}
	unnamed := m.taskVolumes(ctx, name)
	named, err := status.Volumes(m.state.View(), name)
	m.addSnapshotTimes(ctx, named)
	m.checkDiverged(ctx, named)
	m.noteGone(ctx, named)
	status.AdviseOnVolumes(m.state.View(), named)
	status.NameDirectories(m.state.View(), named)
	if name != "" {
		m.addSnapshots(ctx, name, named)
	}
	if len(unnamed) > 0 && api.CodeOf(err) == api.VolumeNotFound {
		err = nil
	}
	return append(named, unnamed...), err
}

// CreateVolume makes a named volume, see api.Service.
func (m *Manager) CreateVolume(ctx context.Context, v api.VolumeCreation) ([]api.VolumeCopy, error) {
	if err := v.Validate(); err != nil {
		return nil, err
	}
	if err := m.state.Ready(); err != nil {
		return nil, err
	}
	if v.From != "" {
		return m.restoreVolume(ctx, v)
	}
	on, err := m.node(cmp.Or(v.Node, "self"))
	if err != nil {
		return nil, err
	}
	volume := v.Volume()
	known := m.state.View().PrimaryOf(v.Name) != nil
	newer := alerts.NewerFound(m.alerter.Input(), v.Name, m.state.View().Node(on.ID).Engine())
	req := rpc.CreateVolumeRequest{Volume: &volume, Project: v.Project}
	if _, err := rpc.CreateVolume.Allow(state.EngineWait).Call(ctx, m.state.RPC, on.ID, req); err != nil {
		return nil, err
	}
	if known { // it was awaited or lost, or that node has had it all along
		return m.takenVolume(ctx, v.Name, on, newer)
	}
	return m.Volume(ctx, v.Name)
}

// RemoveVolume removes a named volume, see api.Service.
func (m *Manager) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	all, err := m.Volume(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := m.state.May(ctx, ownsVolume, name); err != nil {
		return nil, err
	}
	from, err := m.nodeToRemoveFrom(node, all)
	if err != nil {
		return nil, err
	}
	if removed, err := m.removeTaskVolume(ctx, name, from); len(removed) > 0 || err != nil {
		return removed, err
	}
	remove := m.removalOf(name, from, all)
	var recs []gossip.Record // of all tries
	_, err = m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		next, err := remove(c, now)
		if len(recs) > 0 && api.CodeOf(err) == api.VolumeNotFound { // the write that got in first says that a node has deleted it
			return nil, nil
		}
		recs = append(recs, next...)
		return next, err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(c api.VolumeCopy) bool {
		return !slices.ContainsFunc(recs, func(r gossip.Record) bool {
			return r.Key == record.VolumeKey{Name: name, Engine: c.Engine}.Record()
		})
	}), nil
}

// removalOf returns the write that removes a volume, whose entries are all, from one node or from all. A user who removes one replica
// has not given up writes that only this has, so its node sets it aside.
func (m *Manager) removalOf(name string, from api.NodeID, all []api.VolumeCopy) func(*core.Core, time.Time) ([]gossip.Record, error) {
	w := m.state.View()
	for _, shown := range all {
		v := w.Index.Volume(record.VolumeKey{Name: name, Engine: shown.Engine})
		if v.IsReplica() && shown.LateWrites && slices.Contains(w.NodesWith(v), from) {
			return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
				return c.Volumes.WithdrawReplica(v.Key, now)
			}
		}
	}
	return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.RemoveVolume(name, from, now)
	}
}

// addSnapshotTimes asks the nodes for the snapshot times of their replicas, and adds them to the replicas among all.
func (m *Manager) addSnapshotTimes(ctx context.Context, all []api.VolumeCopy) {
	if !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}
	told := state.ListFromAll(ctx, m.state, rpc.ListReplicas, rpc.VolumesRequest{}, volumesIn)
	for i := range all {
		v := &all[i]
		if !v.Copy {
			continue
		}
		if at := slices.IndexFunc(told, func(t api.VolumeCopy) bool { return t.Name == v.Name && t.Node == v.Node }); at >= 0 {
			v.Shows, v.Reason = told[at].Shows, reason.Join(v.Reason, told[at].Reason)
		} else if v.Reason == "" {
			v.Reason = "the node did not report the age of this copy"
		}
	}
}

// checkDiverged asks the nodes whether their volumes with diverged data are as the table says, and puts what differs into all.
func (m *Manager) checkDiverged(ctx context.Context, all []api.VolumeCopy) {
	if w := m.state.View(); !slices.ContainsFunc(all, func(v api.VolumeCopy) bool { return status.IsAside(w, v) }) {
		return
	}
	for _, told := range state.ListFromAll(ctx, m.state, rpc.CheckDiverged, rpc.Empty{}, volumesIn) {
		i := slices.IndexFunc(all, func(v api.VolumeCopy) bool { return v.Name == told.Name && v.Node == told.Node })
		if i >= 0 && len(all[i].Jobs) == 0 {
			all[i].Reason = told.Reason
			all[i].SetAside = rpc.IsSetAside(told)
		}
	}
}

// takenVolume lists an awaited or lost volume that the node on has just taken. The reason of that node's entry warns if tasks do
// not find data there, or if newer names a node with newer data.
func (m *Manager) takenVolume(ctx context.Context, name string, on api.Node, newer string) ([]api.VolumeCopy, error) {
	key := record.VolumeKey{Name: name, Engine: m.state.View().Node(on.ID).Engine()}
	limited, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()
	taken := m.state.View().Index.Volume(key)
	for ; (taken == nil || taken.Removed) && limited.Err() == nil; taken = m.state.View().Index.Volume(key) {
		timing.Sleep(limited, 20*time.Millisecond) // the record comes by gossip
	}
	all, err := m.Volume(ctx, name)
	if taken != nil && !taken.Replica { // the removal of the awaited record may still be on its way
		all = slices.DeleteFunc(all, func(v api.VolumeCopy) bool { return v.Engine == record.FormerEngine })
	}
	for i := range all {
		switch {
		case taken == nil || all[i].Engine != key.Engine:
		case taken.Replica:
			all[i].Reason = reason.New(reason.TakenReplica, on.Name, name).String()
		case newer != "":
			all[i].Reason = reason.New(reason.TakenOlder, newer).String()
		case taken.TakenEmpty:
			all[i].Reason = reason.New(reason.TakenEmpty, on.Name).String()
		}
	}
	return all, err
}

// alertsWait is how long a list of volumes waits for the alerts, which a node that has just started does not know yet.
const alertsWait = 100 * time.Millisecond

// noteGone gives each primary among all that its node has found to be gone the sentence of that alert, unless it has a reason already.
func (m *Manager) noteGone(ctx context.Context, all []api.VolumeCopy) {
	ctx, cancel := context.WithTimeout(ctx, alertsWait)
	defer cancel()
	list, _ := m.alerter.Alerts(ctx) // if it fails, only the reasons are missing
	for _, a := range list {
		if a.Kind != api.AlertCopyMissing {
			continue
		}
		for i, v := range all { // alerts about too few copies name no node, or that of a copy
			if v.Name == a.Volume && v.NodeName == a.Node && v.Used && v.Reason == "" {
				all[i].Reason = a.Message
			}
		}
	}
}

// ownsVolume fails if a named volume belongs to another project than those of an API token. The anonymous volume of a task has no
// record, and belongs to its job.
func ownsVolume(all *rights.Cluster, who api.Token, name string) error {
	if _, named := all.Volumes[name]; !named {
		return nil
	}
	return all.OwnsVolume(who, name)
}

// volumesIn is the list function of state.ListFromAll for responses with volumes.
func volumesIn(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }

// node returns the node that a user has named.
func (m *Manager) node(id string) (api.Node, error) {
	w := m.state.View()
	n, err := status.FindNode(w, id)
	if err != nil {
		return api.Node{}, err
	}
	return status.Node(w, n), nil
}

// nodeToRemoveFrom returns the id of the node from which a user wants a volume removed, or "" if none is named. All is
// the list of that volume. It fails if a live and a dead member have the name, since either can be meant.
func (m *Manager) nodeToRemoveFrom(node string, all []api.VolumeCopy) (api.NodeID, error) {
	if node == "" {
		return "", nil
	}
	n, err := status.FindNodeFunc(m.state.View(), node, func(*world.Node) bool { return true })
	if err == nil {
		return n.ID, nil
	}
	gone := slices.IndexFunc(all, func(c api.VolumeCopy) bool { return node == string(c.Node) || node == c.Node.Short() })
	if api.CodeOf(err) == api.NodeNotFound && gone >= 0 { // the list of volumes outlasts that of the members
		return all[gone].Node, nil
	}
	return "", err
}
