package requestlog

import (
	"encoding/json/jsontext"
	"strconv"

	"github.com/exitae337/orchestergo/api"
)

// appendRequest appends the entry for r. It does without package json, whose reflection and allocations each request would pay for.
func appendRequest(b []byte, r *api.LoggedRequest) []byte {
	b = strconv.AppendInt(append(b, `{"status":`...), int64(r.Status), 10)
	b = strconv.AppendInt(append(b, `,"bytes":`...), r.Bytes, 10)
	b = strconv.AppendFloat(append(b, `,"seconds":`...), r.Seconds, 'f', -1, 64)
	b = appendField(b, "client", r.Client)
	b = appendField(b, "method", r.Method)
	b = appendField(b, "scheme", r.Scheme)
	b = appendField(b, "host", r.Host)
	b = appendField(b, "path", r.Path)
	b = appendField(b, "query", r.Query)
	b = appendField(b, "protocol", r.Protocol)
	b = appendField(b, "user_agent", r.UserAgent)
	b = appendField(b, "project", r.Project)
	b = appendField(b, "job", r.Job)
	b = appendField(b, "task", r.Task)
	b = appendField(b, "reason", r.Reason)
	return append(b, '}')
}

// appendField appends a comma and a member of a JSON object, unless its value is empty.
func appendField(b []byte, key, value string) []byte {
	if value == "" {
		return b
	}
	b = append(b, `,"`...)
	b = append(b, key...)
	b = append(b, `":`...)
	b, _ = jsontext.AppendQuote(b, value) // only reports invalid UTF-8, which it replaces
	return b
}
