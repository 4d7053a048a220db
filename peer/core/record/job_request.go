package record

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// KeysKept is how many entries Job.Keys has at most. Retries come within seconds, so the last few idempotency keys are enough.
// They outlive the removal of the job.
const KeysKept = 16

// UsedKey is an idempotency key in the record of the job that was changed with it, so that every node that has the change knows
// the key too. Entries of this type also name tokens, see [SignatureOf] and [ConfinementPrefix].
type UsedKey struct {
	Key     string `json:"key"`     // a digest of the idempotency key
	Request string `json:"request"` // a digest of the request that came with the key
}

// NewUsedKey returns the entry for a request with that idempotency key. What is the operation, name the job, and body the rest of
// the request.
func NewUsedKey(key, what, name string, body any) UsedKey {
	b, _ := json.Marshal([]any{what, name, body}) // plain values: cannot fail
	return UsedKey{Key: digest([]byte(key)), Request: digest(b)}
}

// digest returns the first 96 bits of the SHA-256 of b, in hexadecimal.
func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:12])
}

// WithKey returns a copy of keys with k appended, and without the oldest if there are more than [KeysKept].
func WithKey(keys []UsedKey, k UsedKey) []UsedKey {
	keys = append(slices.Clone(keys), k)
	return keys[max(0, len(keys)-KeysKept):]
}

// HasKey reports whether the request that k stands for has already changed the job. The job may be nil.
func (j *Job) HasKey(k UsedKey) bool { return j != nil && slices.Contains(j.Keys, k) }

// SignaturePrefix begins the Key of the entry in Job.Keys that names the token with which the version was written. It cannot be
// mistaken for the digest of an idempotency key, which is hexadecimal.
const SignaturePrefix = "by "

// SignatureOf returns the entry for Job.Keys that says that the version with stamp s was written with the named token. It is
// bound to the stamp, so an entry that a later version inherits says nothing about that version.
//
// The name has no field of its own, since nodes of version 0.2.0 refuse to change a job whose record has an unknown field,
// whereas they pass on these entries.
func SignatureOf(s gossip.Stamp, token string) UsedKey {
	b, _ := json.Marshal(s) // plain values: cannot fail
	return UsedKey{Key: SignaturePrefix + digest(b), Request: token}
}

// Token returns the name of the API token with which this version of the job was written, or "" if none is recorded.
func (j *Job) Token() string {
	for _, k := range j.Keys {
		if k == SignatureOf(j.Stamp, k.Request) {
			return k.Request
		}
	}
	return ""
}

// Signatures returns those entries of a job's keys that [SignatureOf] has made.
func Signatures(keys []UsedKey) (out []UsedKey) {
	for _, k := range keys {
		if strings.HasPrefix(k.Key, SignaturePrefix) {
			out = append(out, k)
		}
	}
	return out
}

// ConfinementPrefix begins the Key of the entry in Job.Keys that limits the job to the rights of the token that stored it. The
// entry's Request has the name of the token and then what it allows, separated by spaces.
//
// A job can come to reach more than it did when it was stored: a node that was away has a volume of the same name, or the job
// whose network it uses changes to the host's. So the node of each task checks the rights again. They are no field of the record,
// since nodes of version 0.2.0 refuse to change a job with an unknown field.
const ConfinementPrefix = "within "

// Creator returns the token to whose rights the job is limited, without its projects, or nil if an admin has stored the job. See
// [ConfinementPrefix].
func (j *Job) Creator() *api.Token {
	for _, k := range j.Keys {
		if strings.HasPrefix(k.Key, ConfinementPrefix) {
			words := strings.Split(k.Request, " ")
			return &api.Token{Name: words[0], Role: api.DeployRole, Allow: words[1:]}
		}
	}
	return nil
}
