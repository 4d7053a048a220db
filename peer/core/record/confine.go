package record

import (
	"strings"

	"github.com/exitae337/orchestergo/api"
)

// What a job borrows can turn out to be more than it was when a token stored the job: a node that was away has a volume of
// that name, or the job whose network it uses gets that of its node. So the record notes what the token allows, and the node
// of each task asks again. The note is an entry among the idempotency keys, for the same reason as the signature.

// ConfinementPrefix begins the Key of that entry. Its Request has the name of the token, and then what that allows.
const ConfinementPrefix = "within "

// Creator returns the token that confine has noted, without its projects, or nil if an admin has made the job.
func (j *Job) Creator() *api.Token {
	for _, k := range j.Keys {
		if strings.HasPrefix(k.Key, ConfinementPrefix) {
			words := strings.Split(k.Request, " ")
			return &api.Token{Name: words[0], Role: api.DeployRole, Allow: words[1:]}
		}
	}
	return nil
}
