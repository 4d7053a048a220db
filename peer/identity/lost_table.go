package identity

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/presence"
	"github.com/exitae337/orchestergo/gossip/replica"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// TableLost is the name of a marker file. It exists from when the table was found damaged or missing until it has
// been synced from another member or a user has deleted the file. Its first line is the time of the finding.
const TableLost = "table.lost"

// damagedTable is the prefix of the file names under which damaged tables are kept. A timestamp follows.
const damagedTable = Table + ".damaged-"

// CheckTable notes in [TableLost] if the table is missing or damaged, and keeps a damaged file under another name. Only the
// first call does something, and no node may be running here then.
func (d *Dir) CheckTable(log logrus.FieldLogger) error {
	if d.checked {
		return nil
	}
	if err := d.checkTable(log); err != nil {
		return err
	}
	d.checked = true
	return nil
}

func (d *Dir) checkTable(log logrus.FieldLogger) error {
	path, now := d.File(Table), time.Now().UTC()
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		if !d.has("secret") || d.has(formerTable) || !d.HasRun() {
			return nil // there has never been one
		}
		return d.noteLost(now, log)
	}
	kept := d.File(damagedTable + now.Format("20060102-150405.000"))
	store, _, _, err := replica.OpenStore(path, log)
	if errors.Is(err, replica.ErrCorrupt) {
		log.WithError(err).WithField("file", kept).Error("cannot read the cluster state; keeping the file under another name")
		if err := d.noteLost(now, log); err != nil {
			return err
		}
		if err := os.Rename(path, kept); err != nil {
			return fmt.Errorf("cannot rename the damaged cluster state file: %w", err)
		}
		return d.salvage(kept, log)
	}
	if err != nil {
		return err
	}
	if err := store.Close(); err != nil || store.Damaged() == 0 {
		return err
	}
	if err := d.noteLost(now, log); err != nil {
		return err
	}
	b, err := os.ReadFile(path)
	if err == nil {
		err = atomicfile.Save(kept, b)
	}
	if err != nil {
		return fmt.Errorf("cannot copy the damaged cluster state file: %w", err)
	}
	return nil
}

// salvage builds a new table from the intact records of a damaged file, if this node is the only member. A node
// with peers syncs their table instead, and must not bring back records whose tombstones they have dropped.
func (d *Dir) salvage(damaged string, log logrus.FieldLogger) error {
	b, err := os.ReadFile(damaged)
	if err != nil {
		log.WithError(err).Warn("only part of the damaged cluster state can be searched for records")
	}
	recs := replica.Salvage(b)
	other := func(r gossip.Record) bool {
		return strings.HasPrefix(r.Key, record.MemberKey("")) && r.Key != record.MemberKey(d.ID) && !r.Removed
	}
	if slices.ContainsFunc(recs, other) || !presence.BookEmpty(d.File(Peers)) {
		return nil
	}
	log.WithField("records", len(recs)).Warn("recovered the intact records of the damaged cluster state")
	return replica.WriteStore(d.File(Table), recs, log)
}

// HasRun reports whether an agent has got far enough here to have containers or peers.
func (d *Dir) HasRun() bool { return d.has(Containers) || d.has(Peers) }

func (d *Dir) has(name string) bool {
	_, err := os.Lstat(d.File(name))
	return !errors.Is(err, fs.ErrNotExist)
}

// noteLost writes TableLost. If it exists, the earlier time stays.
func (d *Dir) noteLost(now time.Time, log logrus.FieldLogger) error {
	log.Warn("the cluster state on this node is damaged or missing; containers and volumes are kept; for next steps, run: orch nodes")
	if d.has(TableLost) {
		return nil
	}
	text := now.Format(time.RFC3339Nano) + "\nThe cluster state was found damaged or missing at that time. " +
		"While this file exists, orch keeps the containers of unknown jobs.\n"
	if err := atomicfile.Save(d.File(TableLost), []byte(text)); err != nil {
		return fmt.Errorf("cannot record that the cluster state is damaged or missing: %w", err)
	}
	return nil
}

// Lost reports whether [TableLost] exists, and returns the time in it, or zero if that cannot be read.
func (d *Dir) Lost() (at time.Time, lost bool) {
	b, err := os.ReadFile(d.File(TableLost))
	line, _, _ := bytes.Cut(b, []byte("\n"))
	at, _ = time.Parse(time.RFC3339Nano, string(line))
	return at, !errors.Is(err, fs.ErrNotExist)
}

// ForgetLost removes [TableLost].
func (d *Dir) ForgetLost() error { return atomicfile.Wipe(d.File(TableLost)) }

// DamagedTables returns the names of the files that CheckTable has kept, oldest first.
func (d *Dir) DamagedTables() []string {
	names, _ := fs.Glob(os.DirFS(d.Path), damagedTable+"*") // the pattern is valid
	return names
}
