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
	entries, err := m.Volume(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := m.state.May(ctx, ownsVolume, name); err != nil {
		return nil, err
	}

	from, err := m.nodeToRemoveFrom(node, entries)
	if err != nil {
		return nil, err
	}
	if removed, err := m.removeTaskVolume(ctx, name, from); len(removed) > 0 || err != nil {
		return removed, err
	}

	remove := m.removalOf(name, from, entries)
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

	return slices.DeleteFunc(entries, func(c api.VolumeCopy) bool {
		return !slices.ContainsFunc(recs, func(r gossip.Record) bool {
			return r.Key == record.VolumeKey{Name: name, Engine: c.Engine}.Record()
		})
	}), nil
}

// removalOf returns the write that removes a volume from one node, or from all nodes if from is empty. A replica with writes that exist
// nowhere else is set aside instead: removing one replica is no consent to losing data.
func (m *Manager) removalOf(name string, from api.NodeID, entries []api.VolumeCopy) func(*core.Core, time.Time) ([]gossip.Record, error) {
	w := m.state.View()
	for _, entry := range entries {
		v := w.Index.Volume(record.VolumeKey{Name: name, Engine: entry.Engine})
		if v.IsReplica() && entry.LateWrites && slices.Contains(w.NodesWith(v), from) {
			return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
				return c.Volumes.WithdrawReplica(v.Key, now)
			}
		}
	}
	return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.RemoveVolume(name, from, now)
	}
}

// addSnapshotTimes queries the nodes for the snapshot times of their replicas, and adds the times to entries.
func (m *Manager) addSnapshotTimes(ctx context.Context, entries []api.VolumeCopy) {
	if !slices.ContainsFunc(entries, func(v api.VolumeCopy) bool { return v.Copy }) {
		return
	}

	reports := state.ListFromAll(ctx, m.state, rpc.ListReplicas, rpc.VolumesRequest{}, volumesIn)
	for i := range entries {
		v := &entries[i]
		if !v.Copy {
			continue
		}

		if at := slices.IndexFunc(reports, func(t api.VolumeCopy) bool { return t.Name == v.Name && t.Node == v.Node }); at >= 0 {
			v.Shows, v.Reason = reports[at].Shows, reason.Join(v.Reason, reports[at].Reason)
		} else if v.Reason == "" {
			v.Reason = "the node did not report the age of this copy"
		}
	}
}

// checkDiverged has the nodes compare their set-aside volumes with the table, and updates the entries that differ.
func (m *Manager) checkDiverged(ctx context.Context, entries []api.VolumeCopy) {
	if w := m.state.View(); !slices.ContainsFunc(entries, func(v api.VolumeCopy) bool { return status.IsAside(w, v) }) {
		return
	}

	for _, report := range state.ListFromAll(ctx, m.state, rpc.CheckDiverged, rpc.Empty{}, volumesIn) {
		i := slices.IndexFunc(entries, func(v api.VolumeCopy) bool { return v.Name == report.Name && v.Node == report.Node })
		if i >= 0 && len(entries[i].Jobs) == 0 {
			entries[i].Reason = report.Reason
			entries[i].SetAside = rpc.IsSetAside(report)
		}
	}
}

// takenVolume lists an awaited or lost volume that a node has just adopted. That node's entry gets a warning if tasks will find no data
// there, or if newer names a node with more recent data.
func (m *Manager) takenVolume(ctx context.Context, name string, on api.Node, newer string) ([]api.VolumeCopy, error) {
	key := record.VolumeKey{Name: name, Engine: m.state.View().Node(on.ID).Engine()}
	waitCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	taken := m.state.View().Index.Volume(key)
	for ; (taken == nil || taken.Removed) && waitCtx.Err() == nil; taken = m.state.View().Index.Volume(key) {
		timing.Sleep(waitCtx, 20*time.Millisecond) // the record comes by gossip
	}

	entries, err := m.Volume(ctx, name)
	if taken != nil && !taken.Replica { // the removal of the awaited record may still be on its way
		entries = slices.DeleteFunc(entries, func(v api.VolumeCopy) bool { return v.Engine == record.FormerEngine })
	}

	for i := range entries {
		switch {
		case taken == nil || entries[i].Engine != key.Engine:
		case taken.Replica:
			entries[i].Reason = reason.New(reason.TakenReplica, on.Name, name).String()
		case newer != "":
			entries[i].Reason = reason.New(reason.TakenOlder, newer).String()
		case taken.TakenEmpty:
			entries[i].Reason = reason.New(reason.TakenEmpty, on.Name).String()
		}
	}
	return entries, err
}

// alertsWait is how long a list of volumes waits for the alerts, which a node that has just started does not know yet.
const alertsWait = 100 * time.Millisecond

// noteGone sets the reason of each missing primary in entries to the message of its alert, unless the entry already has a reason.
func (m *Manager) noteGone(ctx context.Context, entries []api.VolumeCopy) {
	ctx, cancel := context.WithTimeout(ctx, alertsWait)
	defer cancel()

	list, _ := m.alerter.Alerts(ctx) // if it fails, only the reasons are missing
	for _, a := range list {
		if a.Kind != api.AlertCopyMissing {
			continue
		}
		for i, v := range entries { // alerts about too few copies name no node, or that of a copy
			if v.Name == a.Volume && v.NodeName == a.Node && v.Used && v.Reason == "" {
				entries[i].Reason = a.Message
			}
		}
	}
}

// ownsVolume fails if a named volume belongs to another project than those of an API token. The anonymous volume of a task has no
// record, and belongs to its job.
func ownsVolume(cluster *rights.Cluster, token api.Token, name string) error {
	if _, named := cluster.Volumes[name]; !named {
		return nil
	}
	return cluster.OwnsVolume(token, name)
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

// nodeToRemoveFrom resolves the node from which to remove the volume listed in entries. It returns "" if node is empty, and fails if a
// live and a dead member share the name.
func (m *Manager) nodeToRemoveFrom(node string, entries []api.VolumeCopy) (api.NodeID, error) {
	if node == "" {
		return "", nil
	}

	n, err := status.FindNodeFunc(m.state.View(), node, func(*world.Node) bool { return true })
	if err == nil {
		return n.ID, nil
	}

	gone := slices.IndexFunc(entries, func(c api.VolumeCopy) bool { return node == string(c.Node) || node == c.Node.Short() })
	if api.CodeOf(err) == api.NodeNotFound && gone >= 0 { // the list of volumes outlasts that of the members
		return entries[gone].Node, nil
	}
	return "", err
}
