package record

import (
	"bytes"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
)

// signatureStart begins the value of a record that [Sign] has signed. No type of record decodes that field, so the next version has no
// name in it unless it is signed too.
const signatureStart = `{"by":"`

// Sign inserts the name of the writing API token as the first JSON field of the record's value. This is for the audit trail, and is not
// cryptographic. The record is returned unchanged if the name is empty or does not fit. Jobs use [SignatureOf] instead.
func Sign(r gossip.Record, token string) gossip.Record {
	if token == "" {
		return r
	}
	fields, isObject := bytes.CutPrefix(r.Value, []byte("{"))
	if !isObject {
		return r
	}

	header := signatureStart + token + `",`
	if len(header)+len(r.Value) > gossip.MaxValue {
		return r // a secret can be so large that the name does not fit
	}
	r.Value = slices.Concat([]byte(header), fields)
	return r
}

// SignerOf returns the token name that [Sign] added to the record, or "".
func SignerOf(r gossip.Record) string {
	rest, ok := bytes.CutPrefix(r.Value, []byte(signatureStart))
	name, _, _ := bytes.Cut(rest, []byte(`"`))
	if !ok || !api.ValidTokenName(string(name)) {
		return ""
	}
	return string(name)
}
