package core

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

// signerOf returns the name that Sign has put into r, or "".
func signerOf(r gossip.Record) string {
	rest, ok := bytes.CutPrefix(r.Value, []byte(signedBy))
	name, _, _ := bytes.Cut(rest, []byte(`"`))
	if !ok || !api.ValidTokenName(string(name)) {
		return ""
	}
	return string(name)
}

// signature begins the Key of such an entry. Those of idempotency keys are hexadecimal.
const signature = "by "

// signed returns the entry for a version with that stamp. So the entry of an earlier version says nothing about a later one.
func signed(s gossip.Stamp, token string) UsedKey {
	b, _ := json.Marshal(s) // plain values: cannot fail
	return UsedKey{Key: signature + digest(b), Request: token}
}

// sign notes who wrote j. The entry comes first, since [Conflicting] compares the last one.
func (j *JobRecord) sign(who *api.Token) {
	j.Keys = slices.DeleteFunc(slices.Clone(j.Keys), func(k UsedKey) bool { return strings.HasPrefix(k.Key, signature) })
	if who == nil || who.Name == "" {
		return
	}
	j.Keys = append([]UsedKey{signed(j.Stamp, who.Name)}, j.Keys[max(0, len(j.Keys)-keysKept+1):]...)
}

// Token returns the name of the token with which j was written, or "" if it has none.
func (j *JobRecord) Token() string {
	for _, k := range j.Keys {
		if k == signed(j.Stamp, k.Request) {
			return k.Request
		}
	}
	return ""
}

// signatures returns only the entries that name a token.
func signatures(keys []UsedKey) (out []UsedKey) {
	for _, k := range keys {
		if strings.HasPrefix(k.Key, signature) {
			out = append(out, k)
		}
	}
	return out
}
