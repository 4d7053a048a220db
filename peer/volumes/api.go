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

// Volumes lists all volumes in the cluster. It implements [api.Service].
func (m *Manager) Volumes(ctx context.Context) ([]api.VolumeCopy, error) {
	return m.volumes(ctx, "")
}

// Volume lists the primary and the copies of one volume. It implements [api.Service].
func (m *Manager) Volume(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if !api.ValidVolumeName(name) {
		return nil, api.Errorf(api.VolumeNotFound, "invalid volume name %.80q", name)
	}
	return m.volumes(ctx, name)
}

// volumes lists the primaries and copies of the volume with the given name, or of all volumes if the name is empty. The list includes the
// anonymous volumes of tasks.
func (m *Manager) volumes(ctx context.Context, name string) ([]api.VolumeCopy, error) {
	if err := m.state.Ready(); err != nil {
		return nil, err
	}

	anonymous := m.taskVolumes(ctx, name)
	named, err := status.Volumes(m.state.View(), name)

	// Add the details that the volume records do not contain.
	m.addSnapshotTimes(ctx, named)
	m.checkDiverged(ctx, named)
	m.noteMissingPrimaries(ctx, named)
	status.AdviseOnVolumes(m.state.View(), named)
	status.NameDirectories(m.state.View(), named)
	if name != "" {
		m.addSnapshots(ctx, name, named)
	}

	// Anonymous volumes have no volume record, so the table's "not found" does not apply to them.
	if len(anonymous) > 0 && api.CodeOf(err) == api.VolumeNotFound {
		err = nil
	}
	return append(named, anonymous...), err
}

// CreateVolume creates a named volume on the requested node, which defaults to this node. If the request names a source volume, the new
// volume is restored from a snapshot of that source. It implements [api.Service].
func (m *Manager) CreateVolume(ctx context.Context, creation api.VolumeCreation) ([]api.VolumeCopy, error) {
	if err := creation.Validate(); err != nil {
		return nil, err
	}
	if err := m.state.Ready(); err != nil {
		return nil, err
	}
	if creation.From != "" {
		return m.restoreVolume(ctx, creation)
	}

	target, err := m.node(cmp.Or(creation.Node, "self"))
	if err != nil {
		return nil, err
	}

	// Look at the current state first, because creating the volume changes it.
	volume := creation.Volume()
	hadPrimary := m.state.View().PrimaryOf(creation.Name) != nil
	nodeWithNewerData := alerts.NodeWithNewerData(m.alerter.Input(), creation.Name, m.state.View().Node(target.ID).Engine())

	req := rpc.CreateVolumeRequest{Volume: &volume, Project: creation.Project}
	if _, err := rpc.CreateVolume.Allow(state.EngineWait).Call(ctx, m.state.RPC, target.ID, req); err != nil {
		return nil, err
	}

	// The cluster already knew the volume: it was expected after a restore, was lost, or has been on the target all along.
	if hadPrimary {
		return m.adoptedVolume(ctx, creation.Name, target, nodeWithNewerData)
	}
	return m.Volume(ctx, creation.Name)
}

// RemoveVolume removes a volume from the given node, or from all nodes if node is empty, and returns the removed entries. It implements
// [api.Service].
func (m *Manager) RemoveVolume(ctx context.Context, name, node string) ([]api.VolumeCopy, error) {
	entries, err := m.Volume(ctx, name)
	if err != nil {
		return nil, err
	}
	if err := m.state.May(ctx, ownsVolume, name); err != nil {
		return nil, err
	}

	nodeID, err := m.nodeToRemoveFrom(node, entries)
	if err != nil {
		return nil, err
	}

	// An anonymous volume has no volume record, so its node deletes it directly.
	if removed, err := m.removeTaskVolume(ctx, name, nodeID); len(removed) > 0 || err != nil {
		return removed, err
	}

	remove := m.removalOf(name, nodeID, entries)
	var recs []gossip.Record // accumulated over all attempts of the write
	_, err = m.state.WriteRecords(ctx, "volume "+name, func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		next, err := remove(c, now)

		// On a retry, "not found" means success: the conflicting write recorded that a node has deleted the volume.
		if len(recs) > 0 && api.CodeOf(err) == api.VolumeNotFound {
			return nil, nil
		}
		recs = append(recs, next...)
		return next, err
	})
	if err != nil {
		return nil, err
	}

	// Return only the entries whose records were changed.
	return slices.DeleteFunc(entries, func(c api.VolumeCopy) bool {
		return !slices.ContainsFunc(recs, func(r gossip.Record) bool {
			return r.Key == record.VolumeKey{Name: name, Engine: c.Engine}.Record()
		})
	}), nil
}

// removalOf returns a function that builds the records to remove a volume from the given node, or from all nodes if node is empty. If the
// node's copy has writes that exist nowhere else, its data is set aside (kept in a new volume) instead. A user who removes one copy has not
// agreed to lose data.
func (m *Manager) removalOf(name string, node api.NodeID, entries []api.VolumeCopy) func(*core.Core, time.Time) ([]gossip.Record, error) {
	w := m.state.View()
	for _, entry := range entries {
		v := w.Index.Volume(record.VolumeKey{Name: name, Engine: entry.Engine})
		if v.IsReplica() && entry.LateWrites && slices.Contains(w.NodesWith(v), node) {
			return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
				return c.Volumes.WithdrawReplica(v.Key, now)
			}
		}
	}
	return func(c *core.Core, now time.Time) ([]gossip.Record, error) {
		return c.Volumes.RemoveVolume(name, node, now)
	}
}

// addSnapshotTimes fills in the snapshot time of each copy among the entries, by querying all nodes. If a node does not report a copy, the
// entry's reason says so.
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

		if match := slices.IndexFunc(reports, func(t api.VolumeCopy) bool { return t.Name == v.Name && t.Node == v.Node }); match >= 0 {
			v.Shows, v.Reason = reports[match].Shows, reason.Join(v.Reason, reports[match].Reason)
		} else if v.Reason == "" {
			v.Reason = "the node did not report the age of this copy"
		}
	}
}

// checkDiverged updates the entries of set-aside volumes, which preserve data that would otherwise have been overwritten. It asks all nodes
// which of these volumes no longer match their records. Entries that a job uses are left unchanged.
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

// adoptedVolume lists a volume that a node has just adopted, after the volume was lost or the cluster was restored from a backup. The entry
// of that node gets a warning if tasks will find no data there, or if nodeWithNewerData is not empty.
func (m *Manager) adoptedVolume(ctx context.Context, name string, node api.Node, nodeWithNewerData string) ([]api.VolumeCopy, error) {
	key := record.VolumeKey{Name: name, Engine: m.state.View().Node(node.ID).Engine()}
	waitCtx, cancel := context.WithTimeout(ctx, state.EngineWait)
	defer cancel()

	// Wait for the node's new record to arrive by gossip.
	adopted := m.state.View().Index.Volume(key)
	for ; (adopted == nil || adopted.Removed) && waitCtx.Err() == nil; adopted = m.state.View().Index.Volume(key) {
		timing.Sleep(waitCtx, 20*time.Millisecond)
	}

	// Hide the placeholder for the backed-up cluster's volume, because its removal may not have arrived yet.
	entries, err := m.Volume(ctx, name)
	if adopted != nil && !adopted.Replica {
		entries = slices.DeleteFunc(entries, func(v api.VolumeCopy) bool { return v.Engine == record.FormerEngine })
	}

	for i := range entries {
		switch {
		// Only the entry of the adopting node gets a warning.
		case adopted == nil || entries[i].Engine != key.Engine:
		case adopted.Replica:
			entries[i].Reason = reason.New(reason.AdoptedReplica, node.Name, name).String()
		case nodeWithNewerData != "":
			entries[i].Reason = reason.New(reason.AdoptedOlderData, nodeWithNewerData).String()
		case adopted.TakenEmpty:
			entries[i].Reason = reason.New(reason.AdoptedEmpty, node.Name).String()
		}
	}
	return entries, err
}

// alertsWait limits how long a volume listing waits for the alerts, which are not available right after the node starts.
const alertsWait = 100 * time.Millisecond

// noteMissingPrimaries adds an explanation to each entry whose primary volume is missing from its node. The text comes from the matching
// alert. Entries that already have a reason are left unchanged.
func (m *Manager) noteMissingPrimaries(ctx context.Context, entries []api.VolumeCopy) {
	ctx, cancel := context.WithTimeout(ctx, alertsWait)
	defer cancel()

	active, _ := m.alerter.Alerts(ctx) // on failure, the entries merely lack their explanations
	for _, alert := range active {
		if alert.Kind != api.AlertCopyMissing {
			continue
		}

		// Alerts about too few copies are of the same kind. They do not match here, because they never name the primary's node.
		for i, entry := range entries {
			if entry.Name == alert.Volume && entry.NodeName == alert.Node && entry.Used && entry.Reason == "" {
				entries[i].Reason = alert.Message
			}
		}
	}
}

// ownsVolume returns an error if a named volume belongs to a project that the API token does not cover. Anonymous volumes pass this check,
// because they have no record and belong to their job.
func ownsVolume(cluster *rights.Cluster, token api.Token, name string) error {
	if _, named := cluster.Volumes[name]; !named {
		return nil
	}
	return cluster.OwnsVolume(token, name)
}

// volumesIn extracts the volumes from a response, for use with [state.ListFromAll].
func volumesIn(resp rpc.VolumesResponse) []api.VolumeCopy { return resp.Volumes }

// node looks up a node by the name or id that a user gave.
func (m *Manager) node(id string) (api.Node, error) {
	w := m.state.View()
	n, err := status.FindNode(w, id)
	if err != nil {
		return api.Node{}, err
	}
	return status.Node(w, n), nil
}

// nodeToRemoveFrom resolves the node name or id that a user gave when removing a volume. It returns "" if no node was given, and fails if a
// live and a dead member share the name.
func (m *Manager) nodeToRemoveFrom(node string, entries []api.VolumeCopy) (api.NodeID, error) {
	if node == "" {
		return "", nil
	}

	n, err := status.FindNodeFunc(m.state.View(), node, func(*world.Node) bool { return true })
	if err == nil {
		return n.ID, nil
	}

	// A volume can stay listed after its node has left the cluster, so also look for the id among the volume's entries.
	match := slices.IndexFunc(entries, func(c api.VolumeCopy) bool { return node == string(c.Node) || node == c.Node.Short() })
	if api.CodeOf(err) == api.NodeNotFound && match >= 0 {
		return entries[match].Node, nil
	}
	return "", err
}
