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

// jobFor returns the version of the job that the slot should run, or nil. During a canary update, this differs between slots.
func (t *Table) jobFor(k record.SlotKey) *record.Job {
	// Only the simulator sets the planted bug.
	if t.faults.Bug == planted.SpreadsCanaries {
		return t.index.Jobs[k.Job]
	}
	return t.index.Jobs[k.Job].ForSlot(k.Slot)
}

// ownsAttempt reports whether the assignment belongs to this node and has the given epoch. The assignment may be nil.
func (t *Table) ownsAttempt(a *record.Assignment, epoch uint64) bool {
	return a != nil && a.Owner() == t.cfg.ID && a.Epoch() == epoch
}

// isEarlier reports whether the epoch identifies an old instance on this node that serves the slot until its replacement is ready. The
// assignment may be nil.
func (t *Table) isEarlier(a *record.Assignment, epoch uint64) bool {
	if a == nil || a.Earlier == nil {
		return false
	}
	return a.Earlier.Node == t.cfg.ID && a.Earlier.Epoch == epoch && a.Epoch() != epoch
}

// Alone reports whether this node is the only member of the cluster. If the node's own member record is missing, the result is false
// unless the table was lost.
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

// SealedValues returns a secret's encrypted values, starting with the current value and ending with the values sent by deploys. It
// returns nil for an unknown secret.
func (t *Table) SealedValues(name string) (values []record.SealedValue) {
	if s := t.index.Secret(name); s != nil {
		values = slices.Clone(s.Values)
	}
	for _, d := range t.index.DeployedValues(name) {
		values = append(values, d.Value)
	}
	return values
}

// TokenOf returns the API token with the given hash. It returns false if there is none, or if it was removed or has expired.
func (t *Table) TokenOf(hash [32]byte, now time.Time) (api.Token, bool) {
	text := hex.EncodeToString(hash[:])
	for _, token := range t.index.Tokens {
		if token.Hash == text && !token.Removed && !token.Expired(now) {
			return status.Token(token, now), true
		}
	}
	return api.Token{}, false
}

// SecretsOf returns the encrypted value for each of a job's secret files, in order. The boolean is false if a requested secret or
// version is unknown, since its record may still arrive. The secret's current value is substituted for a missing version. The entry is
// left empty if the secret itself is unknown, or if the missing value was deployed with the job.
func (t *Table) SecretsOf(j *record.Job, files []api.SecretFile) (values []record.SealedValue, complete bool) {
	complete = true
	for _, f := range files {
		secret := t.index.Secret(f.Secret)
		value := t.index.SealedValue(record.DeployedKeyOf(&j.Spec, f))
		if value == nil {
			complete = complete && f.Version == "" && secret != nil
			if _, deployed := j.Deployed[f.Secret]; secret == nil || deployed {
				values = append(values, record.SealedValue{})
				continue
			}
			value = &secret.Values[0]
		}
		values = append(values, *value)
	}
	return values, complete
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
