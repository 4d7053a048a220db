package change

import (
	"bytes"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// AddReceiver returns the record that creates a notification receiver. It fails if the name is taken or there are too
// many receivers.
func (e *Editor) AddReceiver(receiver record.Receiver, now time.Time) (*gossip.Record, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if err := e.checkClock(); err != nil {
		return nil, err
	}

	if e.Index.Receiver(receiver.Name) != nil {
		return nil, api.Errorf(api.Invalid, "receiver %s already exists with a different URL", receiver.Name).
			WithHint("choose another name, or remove the existing receiver first: orch notify rm %s", receiver.Name)
	}
	if count := len(e.Index.SortedReceivers()); count >= api.MaxReceivers {
		return nil, api.Errorf(api.TableFull, "too many receivers: %d exist (limit %d)", count, api.MaxReceivers).
			WithHint("remove a receiver with orch notify rm; to list receivers, run: orch notify ls")
	}

	receiver.Stamp = e.Writer.FirstStamp(record.NextIncarnation(now.UnixMilli(), e.Index.Receivers[receiver.Name]))
	rec, err := receiver.Record(now)
	return &rec, err
}

// EditReceiver applies the edit callback to a copy of the named receiver. It returns the record to store, or nil if
// nothing changed.
func (e *Editor) EditReceiver(name string, edit func(*record.Receiver), now time.Time) (*gossip.Record, error) {
	old, err := e.receiver(name)
	if err != nil {
		return nil, err
	}

	next := *old
	edit(&next)
	sameSettings := next.Disabled == old.Disabled && next.Format == old.Format && next.ClusterName == old.ClusterName
	if sameSettings && bytes.Equal(next.URL, old.URL) {
		return nil, nil
	}

	next.Stamp = e.Writer.NextStamp(old.Stamp)
	rec, err := next.Record(now)
	return &rec, err
}

// RemoveReceiver returns the tombstone of the named receiver, which has no URL.
func (e *Editor) RemoveReceiver(name string, now time.Time) (*gossip.Record, error) {
	old, err := e.receiver(name)
	if err != nil {
		return nil, err
	}
	tombstone := record.Receiver{Name: name, Removed: true, Stamp: e.Writer.RemovalStamp(old.Stamp)}
	rec, err := tombstone.Record(now)
	return &rec, err
}

// receiver looks up a receiver for a write. It fails if the node is not ready or the receiver does not exist.
func (e *Editor) receiver(name string) (*record.Receiver, error) {
	if err := e.NotReady; err != nil {
		return nil, err
	}
	if r := e.Index.Receiver(name); r != nil {
		return r, nil
	}
	return nil, status.ReceiverNotFound(name)
}
