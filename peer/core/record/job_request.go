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

// MaxUsedKeys is how many entries Job.Keys has at most. Retries come within seconds, so the last few idempotency keys are enough.
// They outlive the removal of the job.
const MaxUsedKeys = 16

// maxTokenEntries is how many entries of Job.Keys may name a token instead of a request.
const maxTokenEntries = 2

// UsedKey is an idempotency key stored in the job that its request changed, so that every node with the change also knows the key. The
// same type is used to record tokens. See [SignatureOf] and [ConfinementPrefix].
type UsedKey struct {
	Key     string `json:"key"`     // a digest of the idempotency key
	Request string `json:"request"` // a digest of the request that came with the key
}

// NewUsedKey returns the entry that identifies a request by its idempotency key and a digest of its operation, job name and body.
func NewUsedKey(key, operation, job string, body any) UsedKey {
	b, _ := json.Marshal([]any{operation, job, body}) // plain values: cannot fail
	return UsedKey{Key: digest([]byte(key)), Request: digest(b)}
}

// digest returns the first 96 bits of the SHA-256 of b, in hexadecimal.
func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:12])
}

// WithKey returns a copy of the list with the key appended. The oldest entries beyond [MaxUsedKeys] are dropped.
func WithKey(keys []UsedKey, key UsedKey) []UsedKey {
	extended := append(slices.Clone(keys), key)
	return latestKeys(extended)
}

// latestKeys returns the last [MaxUsedKeys] entries of the list.
func latestKeys(keys []UsedKey) []UsedKey {
	if len(keys) <= MaxUsedKeys {
		return keys
	}
	return keys[len(keys)-MaxUsedKeys:]
}

// HasKey reports whether the request with this idempotency key has already been applied to the job. The job may be nil.
func (j *Job) HasKey(k UsedKey) bool { return j != nil && slices.Contains(j.Keys, k) }

// hasRequestKey reports whether Job.Keys ends with an idempotency key.
func (j *Job) hasRequestKey() bool {
	if len(j.Keys) == 0 {
		return false
	}
	last := j.Keys[len(j.Keys)-1].Key
	return !strings.HasPrefix(last, SignaturePrefix) && !strings.HasPrefix(last, ConfinementPrefix)
}

// MarkKeylessCreation adds a key of its own to a first version whose request had none. Otherwise its latest key would be one that it
// has inherited, and [Job.Repeats] would take it for a retry of that request.
func (j *Job) MarkKeylessCreation() {
	if j.Version() == 1 && j.hasRequestKey() {
		unique := SignatureOf(j.Stamp, "").Key
		j.Keys = WithKey(j.Keys, NewUsedKey(unique, "create", j.Spec.Name, nil))
	}
}

// Repeats reports whether this job was created by a request that had already taken effect on an earlier incarnation, which may be nil. The
// result says nothing about jobs that 0.8.0 and earlier have stored, which lack the mark of [Job.MarkKeylessCreation].
func (j *Job) Repeats(earlier *Job) bool {
	if earlier == nil || earlier.Incarnation() == j.Incarnation() {
		return false
	}
	return j.Version() == 1 && j.hasRequestKey() && earlier.hasLatestKeyOf(j)
}

// SignaturePrefix begins the Key of the entry in Job.Keys that names the token with which the version was written. It cannot be
// mistaken for the digest of an idempotency key, which is hexadecimal.
const SignaturePrefix = "by "

// SignatureOf returns the Job.Keys entry that records which token wrote a job version. The entry is bound to the version's stamp, so it
// does not apply to later versions that inherit it.
//
// Stored jobs have the token only in this entry.
func SignatureOf(s gossip.Stamp, token string) UsedKey {
	b, _ := json.Marshal(s) // plain values: cannot fail
	return UsedKey{Key: SignaturePrefix + digest(b), Request: token}
}

// TokenName returns the name of the API token with which this version of the job was written, or "" if none is recorded.
func (j *Job) TokenName() string {
	for _, k := range j.Keys {
		if k == SignatureOf(j.Stamp, k.Request) {
			return k.Request
		}
	}
	return ""
}

// KeysForHistory returns the entries of Job.Keys that a replaced version keeps: those created by
// [SignatureOf], and the latest, which [Conflicting] compares.
func KeysForHistory(keys []UsedKey) (out []UsedKey) {
	for i, k := range keys {
		if strings.HasPrefix(k.Key, SignaturePrefix) || i == len(keys)-1 {
			out = append(out, k)
		}
	}
	return out
}

// ConfinementPrefix begins the Key of the entry in Job.Keys that limits the job to the rights of the token that stored it. The
// entry's Request has the name of the token and then what it allows, separated by spaces.
//
// A job can gain access after it was stored. For example, a returning node may have a volume of the same name, or the job whose network it
// shares may switch to the host network. Each task's node therefore checks the permissions again. Stored jobs have them only in this entry.
const ConfinementPrefix = "within "

// LimitingToken returns the token whose permissions limit the job, or nil if an admin stored the job. The token's projects are not filled in.
// See [ConfinementPrefix].
func (j *Job) LimitingToken() *api.Token {
	for _, k := range j.Keys {
		if strings.HasPrefix(k.Key, ConfinementPrefix) {
			words := strings.Split(k.Request, " ")
			return &api.Token{Name: words[0], Role: api.DeployRole, Allow: words[1:]}
		}
	}
	return nil
}
