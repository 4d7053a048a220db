package change

import (
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// confine notes in j, which ch has made of old, the token that has last given the job a specification.
func confine(j *record.Job, ch Change, old *record.Job) {
	var who *api.Token
	there := old != nil && !old.Removed
	if there {
		who = old.Creator()
	}
	if ch.wants != nil && (who != nil || ch.By != nil && ch.By.Role != api.AdminRole) && (!there || !rights.OnlyScales(old.Spec, j.Spec)) {
		who = ch.By
	}
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k record.UsedKey) bool { return strings.HasPrefix(k.Key, record.ConfinementPrefix) })
	if who == nil || who.Role == api.AdminRole {
		return
	}
	if len(j.Keys) >= record.KeysKept {
		j.Keys = slices.Delete(j.Keys, 1, 2) // the first one may be the signature
	}
	// The key differs in each version, since Conflicting takes an entry that two versions have for one request.
	note := record.UsedKey{Key: record.ConfinementPrefix + record.SignatureOf(j.Stamp, "").Key, Request: strings.Join(append([]string{who.Name}, who.Allow...), " ")}
	j.Keys = append([]record.UsedKey{note}, j.Keys...)
}
