package replica

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
	"github.com/exitae337/orchestergo/runtime/util/atomicfile"
)

// Quarantine is a file of records that a node took out of its table after a long absence, because they may have
// been removed on the other nodes meanwhile. The user, who sees them as "set aside", decides whether to restore
// them.
type Quarantine struct {
	File    string          `json:"-"`
	Time    time.Time       `json:"time"`
	Until   time.Time       `json:"until,omitzero"` // when the file is deleted; zero if that has not been decided
	Peer    string          `json:"peer"`           // node ID of the peer that did not know them
	Records []gossip.Record `json:"records"`
	// Settled lists the keys of records that the user has restored or dropped. Earlier releases kept such records
	// in the file.
	Settled []string `json:"settled,omitempty"`
	// Damage is the reason why the file cannot be read, or nil.
	Damage error `json:"-"`
}

// Quarantine writes records that are not in the table to a new quarantine file, as a sync does after a long
// absence, and calls Config.OnQuarantine.
func (r *Replica) Quarantine(recs []gossip.Record) (err error) {
	if len(recs) == 0 {
		return nil
	}
	defer r.deliverEvents()
	r.mu.Lock()
	defer r.mu.Unlock()
	a := Quarantine{Time: r.cfg.Now(), Records: recs}
	a.File, err = writeQuarantine(r.cfg.QuarantineDir, a)
	if err == nil {
		r.queueEvent(replicaEvent{quarantine: &a})
	}
	return err
}

// writeQuarantine writes a to a new file in dir, and returns its name when it is on disk. Calls must not
// overlap.
func writeQuarantine(dir string, a Quarantine) (string, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", fmt.Errorf("cannot set records aside: %w", err)
	}
	for n := a.Time.UnixMilli(); ; n++ {
		a.File = filepath.Join(dir, fmt.Sprintf("aside-%d.json", n))
		if _, err := os.Lstat(a.File); err == nil {
			continue
		}
		if err := a.save(); err != nil {
			return "", fmt.Errorf("cannot set records aside: %w", err)
		}
		return a.File, nil
	}
}

// save writes a to its file and waits for the disk. A crash leaves the old file or the new one. The old content is
// overwritten on the disk, since jobs have passwords in their environment.
func (a Quarantine) save() error {
	b, err := json.MarshalIndent(a, "", " ")
	if err != nil {
		return err
	}
	return atomicfile.Overwrite(a.File, b)
}

// Drop removes the records for which the function returns true from the quarantine file, and overwrites them on
// the disk. Calls must not overlap.
func (a Quarantine) Drop(which func(gossip.Record) bool) error {
	a.Records = slices.DeleteFunc(slices.Clone(a.Records), which)
	if err := a.save(); err != nil {
		return fmt.Errorf("cannot delete set-aside records: %w", err)
	}
	return nil
}

// KeepUntil stores in the quarantine file when it is to be deleted. Calls must not overlap.
func (a Quarantine) KeepUntil(t time.Time) error {
	a.Until = t.UTC()
	if err := a.save(); err != nil {
		return fmt.Errorf("cannot save set-aside records: %w", err)
	}
	return nil
}

// ListQuarantines reads the quarantine files in dir, oldest first. If dir does not exist, the list is empty. A file that
// cannot be read is listed with its Damage and the time of its last change.
func ListQuarantines(dir string) ([]Quarantine, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("cannot read set-aside records: %w", err)
	}
	var out []Quarantine
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "aside-") || filepath.Ext(e.Name()) != ".json" {
			continue
		}
		out = append(out, readQuarantine(filepath.Join(dir, e.Name())))
	}
	slices.SortFunc(out, func(a, b Quarantine) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.File, b.File)) })
	return out, nil
}

func readQuarantine(name string) Quarantine {
	a := Quarantine{File: name}
	b, err := os.ReadFile(name)
	if err == nil {
		err = wire.Unmarshal(b, &a)
	}
	if err == nil {
		return a
	}
	a = Quarantine{File: name, Damage: fmt.Errorf("cannot read set-aside records in %s: %w", name, err)}
	if info, err := os.Stat(name); err == nil {
		a.Time = info.ModTime()
	}
	return a
}
