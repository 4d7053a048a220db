package change

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// permitted returns a Forbidden error if the requesting token may not make the change. The old version is nil if the job does not exist.
//
// Stop, restart, scale and remove send no spec. They only need access to the job's project, unless they enlarge a job that has a
// priority.
func (e *Editor) permitted(ch Change, old *record.Job, next *api.Job) error {
	token := ch.By
	switch {
	case token == nil || token.Role == api.AdminRole:
		// Admins and orch itself may do anything.
	case ch.wants != nil:
		cluster := e.Index.Rights()
		cluster.OwnPorts = e.OwnPorts
		for _, name := range ch.Found {
			// A volume without a record was created outside orch. If it has a record by now, a task has just created it.
			if !e.Index.KnowsVolume(name) {
				cluster.Volumes[name] = rights.Volume{Foreign: true}
			}
		}
		return cmp.Or(cluster.MayStore(*token, *next), e.mayChooseValues(cluster, *token, next), mayGrow(*token, old, next))
	case old != nil && !old.Removed:
		return cmp.Or(token.MayHave(old.Spec), mayGrow(*token, old, next))
	}
	return nil
}

// mayGrow calls [rights.MayGrow] if both the job and its new spec exist.
func mayGrow(token api.Token, old *record.Job, next *api.Job) error {
	if old == nil || old.Removed || next == nil {
		return nil
	}
	return rights.MayGrow(token, &old.Spec, next)
}

// requestedSpec returns the spec that the job would have after the change, except that the image digest is not resolved yet. It returns nil
// if the request has no spec.
func (ch Change) requestedSpec(old *record.Job) *api.Job {
	if ch.wants == nil || old == nil || old.Removed {
		return ch.wants
	}
	spec := ch.Options.Replacing(old.Spec, *ch.wants)
	spec.Digest, spec.Schedule = old.Spec.Digest, record.NormalizeSchedule(spec.Schedule)
	return &spec
}

// sign records in the job's Keys which token wrote this version, replacing any earlier signature. The entry is placed first, because
// [record.Conflicting] compares the last entry.
func sign(j *record.Job, token *api.Token) {
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool {
		return strings.HasPrefix(k.Key, record.SignaturePrefix)
	})
	if token == nil || token.Name == "" {
		return
	}
	j.Keys = append([]record.UsedKey{record.SignatureOf(j.Stamp, token.Name)}, j.Keys[max(0, len(j.Keys)-record.KeysKept+1):]...)
}

// confine records in the job's Keys the token whose permissions limit the job. This is the last token that changed the spec, not counting
// scaling. Nothing is recorded for an admin. See [record.ConfinementPrefix].
func confine(j *record.Job, ch Change, old *record.Job) {
	var token *api.Token
	exists := old != nil && !old.Removed
	if exists {
		token = old.Creator()
	}

	limited := token != nil || ch.By != nil && ch.By.Role != api.AdminRole
	if ch.wants != nil && limited && (!exists || !rights.OnlyScales(old.Spec, j.Spec)) {
		token = ch.By
	}

	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool {
		return strings.HasPrefix(k.Key, record.ConfinementPrefix)
	})
	if token == nil || token.Role == api.AdminRole {
		return
	}

	// If the list is full, drop its second entry, because the first may be the signature.
	if len(j.Keys) >= record.KeysKept {
		j.Keys = slices.Delete(j.Keys, 1, 2) // the first one may be the signature
	}

	// The key differs in each version: record.Conflicting takes an entry that two versions share as a sign of one retried request.
	note := record.UsedKey{
		Key:     record.ConfinementPrefix + record.SignatureOf(j.Stamp, "").Key,
		Request: strings.Join(append([]string{token.Name}, token.Allow...), " "),
	}
	j.Keys = append([]record.UsedKey{note}, j.Keys...)
}
