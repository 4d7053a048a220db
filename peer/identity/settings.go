package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// settingsFile is the name of the file of [Settings].
const settingsFile = "node.json"

// Settings are the name and address that a node was given, or chose, in an earlier run. It uses them again unless
// it is given others.
type Settings struct {
	Cluster    string              `json:"cluster"`             // the id of the cluster
	Name       string              `json:"name,omitempty"`      // "" if an earlier release took that of the host
	Advertised presence.Advertised `json:"advertised,omitzero"` // zero if no address is settled
}

// Settings returns the settings stored for the cluster with that ID, or empty ones if the directory belonged to
// another. Older releases left no file; then the result comes from this node's member record in the table, except
// for a name that equals host, which is the default. If the file cannot be read, Settings logs that and returns
// empty ones, since a node with another name or address is better than none. No agent may be running here.
func (d *Dir) Settings(cluster, host string, log logrus.FieldLogger) Settings {
	none := Settings{Cluster: cluster}
	b, err := os.ReadFile(d.File(settingsFile))
	if errors.Is(err, fs.ErrNotExist) {
		m := d.memberRecord(log)
		if m == nil {
			return none
		}
		if m.Name != host && api.ValidNodeName(m.Name) {
			none.Name = m.Name
		}
		if at, err := netip.ParseAddrPort(m.Address); err == nil && !at.Addr().IsLoopback() {
			none.Advertised.Addr = at.Addr().Unmap()
		}
		return none
	}
	var k Settings
	if err == nil {
		err = json.Unmarshal(b, &k)
	}
	if err == nil && k.Name != "" && !api.ValidNodeName(k.Name) {
		err = fmt.Errorf("invalid node name %.80q", k.Name)
	}
	if p := k.Advertised.Port; err == nil && (p < 0 || p > 65535) {
		err = fmt.Errorf("port %d is out of range", p)
	}
	if err != nil {
		log.WithError(err).WithField("file", d.File(settingsFile)).
			Warn("failed to read this node's previous name and address: pass --name and --advertise if they were not the defaults")
		return none
	}
	if k.Cluster != cluster {
		return none
	}
	return k
}

// SetSettings stores the node's name and address for its next run.
func (d *Dir) SetSettings(k Settings) error {
	b, err := json.MarshalIndent(k, "", "  ")
	if err == nil {
		err = atomicfile.Save(d.File(settingsFile), append(b, '\n'))
	}
	if err != nil {
		return fmt.Errorf("cannot store the name and the address of this node: %w", err)
	}
	return nil
}

// memberRecord returns this node's member record in the table, or nil.
func (d *Dir) memberRecord(log logrus.FieldLogger) *record.Member {
	if d.Blank() {
		return nil
	}
	store, recs, _, err := replica.OpenStore(d.File(Table), log)
	if err != nil {
		return nil // the agent reports the error when it opens the table
	}
	defer func() { _ = store.Close() }() // nothing was written
	for _, r := range recs {
		if r.Key != record.MemberKey(d.ID) || r.Removed {
			continue
		}
		if m, err := record.DecodeMember(r); err == nil {
			return m
		}
	}
	return nil
}
