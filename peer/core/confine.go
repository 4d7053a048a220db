package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/internal/rights"
)

// What a job borrows can turn out to be more than it was when a token stored the job: a node that was away has a volume of
// that name, or the job whose network it uses gets that of its node. So the record notes what the token allows, and the node
// of each task asks again. The note is an entry among the idempotency keys, for the same reason as the signature.

// confinement begins the Key of that entry. Its Request has the name of the token, and then what that allows.
const confinement = "within "

// confine notes in j, which ch has made of old, the token that has last given the job a specification.
func (j *JobRecord) confine(ch Change, old *JobRecord) {
	var who *api.Token
	there := old != nil && !old.Removed
	if there {
		who = old.maker()
	}
	if ch.wants != nil && (who != nil || ch.By != nil && ch.By.Role != api.AdminRole) && (!there || !rights.OnlyScales(old.Spec, j.Spec)) {
		who = ch.By
	}
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k UsedKey) bool { return strings.HasPrefix(k.Key, confinement) })
	if who == nil || who.Role == api.AdminRole {
		return
	}
	if len(j.Keys) >= keysKept {
		j.Keys = slices.Delete(j.Keys, 1, 2) // the first one may be the signature
	}
	// The key differs in each version, since Conflicting takes an entry that two versions have for one request.
	note := UsedKey{Key: confinement + signed(j.Stamp, "").Key, Request: strings.Join(append([]string{who.Name}, who.Allow...), " ")}
	j.Keys = append([]UsedKey{note}, j.Keys...)
}

// maker returns the token that confine has noted, without its projects, or nil if an admin has made the job.
func (j *JobRecord) maker() *api.Token {
	for _, k := range j.Keys {
		if strings.HasPrefix(k.Key, confinement) {
			words := strings.Split(k.Request, " ")
			return &api.Token{Name: words[0], Role: api.DeployRole, Allow: words[1:]}
		}
	}
	return nil
}

// mayJoin returns an error if the network that a task of j borrows has more than the maker of j allows.
func (x *index) mayJoin(j *JobRecord) (err error) {
	who, lender := j.maker(), x.jobs[j.Spec.NetworkOf()]
	if who == nil || lender == nil {
		return nil
	}
	for _, life := range x.livesOf(lender) {
		for _, form := range life.Forms {
			err = cmp.Or(err, who.MayUse(*form))
		}
	}
	if err != nil {
		return fmt.Errorf("it uses the network of another job, which only an admin can give it now: %w", err)
	}
	return nil
}

// mayMount returns an error if the volume that the engine has for a task of j has more than the maker of j allows. J may be nil.
func (x *index) mayMount(j *JobRecord, m Made, engine string) error {
	if j == nil || j.maker() == nil {
		return nil
	}
	old := x.volume(VolumeKey{m.Source, engine})
	known := m.Find || old != nil && !old.Removed && !old.Empty
	v := rights.Volume{Foreign: m.Made == 0 && !known, As: []api.Volume{{Type: "volume", Driver: m.Driver, Options: m.Options}}}
	return v.Permit(*j.maker(), m.Source)
}
