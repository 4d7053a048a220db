package record

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// The record of a job names the token with which the version was written: in an entry among its idempotency keys, and
// not in a field. Nodes of the second release refuse to change a job whose record has a field that they do not know, and
// pass on these entries.

// Other records that users write have the name of the token at the beginning of their value. No type of records has such
// a field, and so the next version does not have the name unless it is signed too.

// signedBy begins the value of such a record.
const signedBy = `{"by":"`

// Sign returns r with the name of the token with which a user writes it, or r itself if that has no name. It is not for jobs.
func Sign(r gossip.Record, token string) gossip.Record {
	rest, ok := bytes.CutPrefix(r.Value, []byte("{"))
	if token == "" || !ok || len(r.Value)+len(signedBy)+len(token)+len(`",`) > gossip.MaxValue {
		return r // a secret can be so large that the name does not fit
	}
	r.Value = slices.Concat([]byte(signedBy+token+`",`), rest)
	return r
}

// SignerOf returns the name that Sign has put into r, or "".
func SignerOf(r gossip.Record) string {
	rest, ok := bytes.CutPrefix(r.Value, []byte(signedBy))
	name, _, _ := bytes.Cut(rest, []byte(`"`))
	if !ok || !api.ValidTokenName(string(name)) {
		return ""
	}
	return string(name)
}

// SignaturePrefix begins the Key of such an entry. Those of idempotency keys are hexadecimal.
const SignaturePrefix = "by "

// SignatureOf returns the entry for a version with that stamp. So the entry of an earlier version says nothing about a later one.
func SignatureOf(s gossip.Stamp, token string) UsedKey {
	b, _ := json.Marshal(s) // plain values: cannot fail
	return UsedKey{Key: SignaturePrefix + digest(b), Request: token}
}

// Token returns the name of the token with which j was written, or "" if it has none.
func (j *Job) Token() string {
	for _, k := range j.Keys {
		if k == SignatureOf(j.Stamp, k.Request) {
			return k.Request
		}
	}
	return ""
}

// Signatures returns only the entries that name a token.
func Signatures(keys []UsedKey) (out []UsedKey) {
	for _, k := range keys {
		if strings.HasPrefix(k.Key, SignaturePrefix) {
			out = append(out, k)
		}
	}
	return out
}
