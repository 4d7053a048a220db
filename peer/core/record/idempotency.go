package record

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
)

// KeysKept is how many idempotency keys a job remembers. Retries come within seconds, so the
// last few are enough. They outlive the removal of the job.
const KeysKept = 16

// UsedKey is an idempotency key in the record of the job that was changed with it, so that every
// node that has the change knows the key too.
type UsedKey struct {
	Key     string `json:"key"`     // a digest of the key
	Request string `json:"request"` // a digest of what was asked
}

// NewUsedKey returns the entry for a request with that key. The other arguments say what is asked of
// which job.
func NewUsedKey(key, what, name string, body any) UsedKey {
	b, _ := json.Marshal([]any{what, name, body}) // plain values: cannot fail
	return UsedKey{Key: digest([]byte(key)), Request: digest(b)}
}

func digest(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:12])
}

// WithKey returns keys with k added, and without the oldest if there are too many.
func WithKey(keys []UsedKey, k UsedKey) []UsedKey {
	keys = append(slices.Clone(keys), k)
	return keys[max(0, len(keys)-KeysKept):]
}

// HasKey reports whether the job was changed by this request.
func (j *Job) HasKey(k UsedKey) bool { return j != nil && slices.Contains(j.Keys, k) }
