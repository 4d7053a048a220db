package change

import (
	"cmp"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/rights"
)

// permitted returns a Forbidden error if the token of ch may not give the job old the specification next. Old is nil if there is
// no such job. Stop, restart, scale and remove bring no specification, and need only the right to the job's project,
// unless they make a job with a priority grow.
func (e *Editor) permitted(ch Change, old *record.Job, next *api.Job) error {
	who := ch.By
	switch {
	case who == nil || who.Role == api.AdminRole:
	case ch.wants != nil:
		all := e.Index.Rights()
		all.OwnPorts = e.OwnPorts
		for _, name := range ch.Found {
			if !e.Index.KnowsVolume(name) { // else a task has made it since the engines were asked
				all.Volumes[name] = rights.Volume{Foreign: true}
			}
		}
		return cmp.Or(all.MayStore(*who, *next), e.mayChooseValues(all, *who, next), mayGrow(*who, old, next))
	case old != nil && !old.Removed:
		return cmp.Or(who.MayHave(old.Spec), mayGrow(*who, old, next))
	}
	return nil
}

// mayGrow is [rights.MayGrow] for a job and a specification that may each be missing.
func mayGrow(who api.Token, old *record.Job, next *api.Job) error {
	if old == nil || old.Removed || next == nil {
		return nil
	}
	return rights.MayGrow(who, &old.Spec, next)
}

// asked returns the specification that ch would give the job old, as far as that is known before a registry was asked. It returns
// nil if ch brings no specification.
func (ch Change) asked(old *record.Job) *api.Job {
	if ch.wants == nil || old == nil || old.Removed {
		return ch.wants
	}
	spec := ch.Options.Replacing(old.Spec, *ch.wants)
	spec.Digest, spec.Schedule = old.Spec.Digest, record.NormalizeSchedule(spec.Schedule)
	return &spec
}

// sign records in j.Keys the name of the token that writes this version of the job, in place of an earlier one. The entry goes to
// the front, since [record.Conflicting] compares the last one.
func sign(j *record.Job, who *api.Token) {
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool {
		return strings.HasPrefix(k.Key, record.SignaturePrefix)
	})
	if who == nil || who.Name == "" {
		return
	}
	j.Keys = append([]record.UsedKey{record.SignatureOf(j.Stamp, who.Name)}, j.Keys[max(0, len(j.Keys)-record.KeysKept+1):]...)
}

// confine records in j the token whose rights limit the job: the last token that changed its specification, not counting scaling.
// Nothing is recorded for an admin. See [record.ConfinementPrefix].
func confine(j *record.Job, ch Change, old *record.Job) {
	var who *api.Token
	exists := old != nil && !old.Removed
	if exists {
		who = old.Creator()
	}

	limited := who != nil || ch.By != nil && ch.By.Role != api.AdminRole
	if ch.wants != nil && limited && (!exists || !rights.OnlyScales(old.Spec, j.Spec)) {
		who = ch.By
	}

	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool {
		return strings.HasPrefix(k.Key, record.ConfinementPrefix)
	})
	if who == nil || who.Role == api.AdminRole {
		return
	}

	if len(j.Keys) >= record.KeysKept {
		j.Keys = slices.Delete(j.Keys, 1, 2) // the first one may be the signature
	}

	// The key differs in each version: record.Conflicting takes an entry that two versions share as a sign of one retried request.
	note := record.UsedKey{
		Key:     record.ConfinementPrefix + record.SignatureOf(j.Stamp, "").Key,
		Request: strings.Join(append([]string{who.Name}, who.Allow...), " "),
	}
	j.Keys = append([]record.UsedKey{note}, j.Keys...)
}
