package core

import (
	"encoding/hex"
	"slices"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/planted"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/status"
)

// Job returns the record of a job, or nil. It must not be changed.
func (t *Table) Job(name string) *record.Job { return t.index.Jobs[name] }

// Slot returns the record of a slot, or nil. It must not be changed.
func (t *Table) Slot(k record.SlotKey) *record.Assignment { return t.index.Slot(k) }

// Member returns the record of a member, or nil. It must not be changed.
func (t *Table) Member(id api.NodeID) *record.Member { return t.index.Members[id] }

// jobFor returns the job of slot k in the version that the slot should run, or nil.
func (t *Table) jobFor(k record.SlotKey) *record.Job {
	if t.faults.Bug == planted.SpreadsCanaries {
		return t.index.Jobs[k.Job]
	}
	return t.index.Jobs[k.Job].ForSlot(k.Slot)
}

// ownsAttempt reports whether a, which may be nil, is the record of this node's attempt with that epoch.
func (t *Table) ownsAttempt(a *record.Assignment, epoch uint64) bool {
	return a != nil && a.Owner() == t.cfg.ID && a.Epoch() == epoch
}

// isEarlier reports whether epoch is that of an old instance on this node which, by the record a, serves the slot until the new attempt
// has proved itself. A may be nil.
func (t *Table) isEarlier(a *record.Assignment, epoch uint64) bool {
	if a == nil || a.Earlier == nil {
		return false
	}
	return a.Earlier.Node == t.cfg.ID && a.Earlier.Epoch == epoch && a.Epoch() != epoch
}

// Alone reports whether this node is the only member in the table. It is false if the table does not have this node as a member, unless
// the table was lost.
func (t *Table) Alone() bool {
	own := t.index.Members[t.cfg.ID]
	if own == nil && t.loss == nil || own != nil && own.Removed {
		return false
	}

	for id, m := range t.index.Members {
		if id != t.cfg.ID && !m.Removed {
			return false
		}
	}
	return true
}

// SealedValues returns the encrypted values of a secret, the present one first and the deployed ones last, or nil if it is unknown.
func (t *Table) SealedValues(name string) (values []record.SealedValue) {
	if s := t.index.Secret(name); s != nil {
		values = slices.Clone(s.Values)
	}
	for _, d := range t.index.DeployedValues(name) {
		values = append(values, d.Value)
	}
	return values
}

// TokenOf returns the API token with that hash. It returns false if there is none, or if it was removed or has expired.
func (t *Table) TokenOf(hash [32]byte, now time.Time) (api.Token, bool) {
	text := hex.EncodeToString(hash[:])
	for _, token := range t.index.Tokens {
		if token.Hash == text && !token.Removed && !token.Expired(now) {
			return status.Token(token, now), true
		}
	}
	return api.Token{}, false
}

// SecretsOf returns the encrypted value of each secret file, in order. If a requested version is unknown, all is false, since its record
// may still arrive. The secret's current value then takes its place. The entry is empty if the secret itself is unknown, or if the
// missing value was deployed for j.
func (t *Table) SecretsOf(j *record.Job, files []api.SecretFile) (values []record.SealedValue, all bool) {
	all = true
	for _, f := range files {
		s := t.index.Secret(f.Secret)
		v := t.index.SealedValue(record.DeployedKeyOf(&j.Spec, f))
		if v == nil {
			all = all && f.Version == "" && s != nil
			if _, deployed := j.Deployed[f.Secret]; s == nil || deployed {
				values = append(values, record.SealedValue{})
				continue
			}
			v = &s.Values[0]
		}
		values = append(values, *v)
	}
	return values, all
}

// Isolated reports whether the cluster enforces the networks of jobs.
func (t *Table) Isolated() bool { return t.index.Isolation.Isolated }

// Receiver returns the record of a receiver of notifications, or nil if there is none. It must not be changed.
func (t *Table) Receiver(name string) *record.Receiver { return t.index.Receiver(name) }

// HasNotifications reports whether the table has a receiver of notifications, or a record that was left behind by one. It builds no
// snapshot, so that a cluster without receivers pays nothing for them.
func (t *Table) HasNotifications() bool {
	for _, r := range t.index.Receivers {
		if !r.Removed {
			return true
		}
	}
	for _, d := range t.index.Deliveries {
		if !d.Removed {
			return true
		}
	}
	return false
}
