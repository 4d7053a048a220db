package rest

import (
	"maps"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/agnivade/levenshtein"

	"github.com/exitae337/orchestergo/api"
)

// checkQuery rejects malformed queries and duplicate or unknown parameters. Ignoring them would give the client a misleading response.
func checkQuery(raw string, known []string) error {
	q, err := url.ParseQuery(raw)
	if err != nil {
		return api.Errorf(api.BadQuery, "invalid query: %.200s", err)
	}
	for _, key := range slices.Sorted(maps.Keys(q)) {
		if !slices.Contains(known, key) {
			e := api.Errorf(api.BadQuery, "unknown parameter %.80q%s", key, didYouMean(key, known))
			if len(known) > 0 {
				e = e.WithHint("the known parameters are %s", strings.Join(known, ", "))
			}
			return e
		}
		if len(q[key]) > 1 && key != "label" {
			return api.Errorf(api.BadQuery, "the parameter %s is given %d times", key, len(q[key]))
		}
	}
	return nil
}

// logOptions parses the log options in a query.
func logOptions(q url.Values, now time.Time) (api.LogOptions, error) {
	o := api.LogOptions{Tail: -1, Project: q.Get("project")}
	var err error
	o.Follow, err = boolParameter(q, "follow")
	if err != nil {
		return o, err
	}
	if tail := q.Get("tail"); tail != "" && tail != "all" {
		o.Tail, err = strconv.Atoi(tail)
		if err != nil || o.Tail < 0 {
			return o, api.Errorf(api.BadQuery, "tail=%.40q is neither a number of lines nor all", tail)
		}
	}
	o.Since, err = timeParameter(q, "since", now)
	if err != nil {
		return o, err
	}
	o.Until, err = timeParameter(q, "until", now)
	if err != nil {
		return o, err
	}
	o.Grep = q.Get("grep")
	if err := api.ValidateGrep(o.Grep); err != nil {
		return o, err
	}
	for stream := range strings.SplitSeq(q.Get("stream"), ",") {
		switch stream {
		case "":
		case "stdout", "stderr":
			o.Streams = append(o.Streams, stream)
		default:
			return o, api.Errorf(api.BadQuery, "stream=%.40q is neither stdout nor stderr", stream)
		}
	}
	return o, nil
}

// boolParameter parses a boolean parameter. A parameter that is present without a value is true.
func boolParameter(q url.Values, key string) (bool, error) {
	if !q.Has(key) {
		return false, nil
	}
	value := q.Get(key)
	switch value {
	case "", "true", "1":
		return true, nil
	case "false", "0":
		return false, nil
	default:
		return false, api.Errorf(api.BadQuery, "%s=%.40q is neither true nor false", key, value)
	}
}

// limitParameter parses the page size. It returns 0 if the parameter is missing.
func limitParameter(q url.Values) (int, error) {
	n, err := strconv.Atoi(q.Get("limit"))
	if q.Has("limit") && (err != nil || n < 1) {
		return 0, api.Errorf(api.BadQuery, "limit=%.40q must be a positive integer", q.Get("limit"))
	}
	return n, nil
}

// timeParameter parses a duration before now, a Unix timestamp or an RFC 3339 time. As in docker logs, a number without a unit is a
// timestamp. It returns the zero time if the parameter is missing.
func timeParameter(q url.Values, key string, now time.Time) (time.Time, error) {
	s := q.Get(key)
	if s == "" {
		return time.Time{}, nil
	}
	if f, err := strconv.ParseFloat(s, 64); err == nil {
		if sec, frac := math.Modf(f); f >= 0 && f < 1e11 {
			return time.Unix(int64(sec), int64(frac*1e9)).UTC(), nil
		}
	} else if d, err := api.ParseDuration(s); err == nil && d >= 0 {
		return now.Add(-time.Duration(d)), nil
	}
	// If a + was not escaped, it arrives as a space.
	if t, err := time.Parse(time.RFC3339Nano, strings.Replace(s, " ", "+", 1)); err == nil {
		return t, nil
	}
	return time.Time{}, api.Errorf(api.BadQuery, "%s=%.40q is not a time", key, s).
		WithHint("use 10m for ten minutes ago, 2026-01-02T15:04:05Z, or 1767366245 (seconds since 1970)")
}

// parameters builds a query from name-value pairs, omitting empty values.
func parameters(pairs ...string) url.Values {
	q := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			q.Set(pairs[i], pairs[i+1])
		}
	}
	return q
}

// trueOrEmpty returns b as a value for parameters: "true", or "" to leave out the parameter.
func trueOrEmpty(b bool) string {
	if b {
		return "true"
	}
	return ""
}

// timeOrEmpty returns t as a value for parameters, or "" if it is zero.
func timeOrEmpty(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339Nano)
}

// didYouMean returns a suggestion to append to an error message, or "" if word resembles none of the names.
func didYouMean(word string, names []string) string {
	best, _ := closestName(word, names)
	if best == "" {
		return ""
	}
	return "; did you mean " + best + "?"
}

// closestName returns the name that word resembles most, and their distance. The name is "" if word resembles none.
func closestName(word string, names []string) (best string, at int) {
	at = 3
	lower := strings.ToLower(word[:min(len(word), 100)]) // no name is nearly that long
	for _, name := range names {
		d := distance(lower, name)
		if len(word) > 2 && strings.HasPrefix(name, word) { // an abbreviation, such as mem for memory
			d = min(d, 1)
		}
		if d < at && d < len(name) {
			best, at = name, d
		}
	}
	return best, at
}

// distance returns the Levenshtein distance between a and b. If their lengths differ by more than 3, it returns an upper bound instead, so
// that a very long word in a request cannot waste CPU time.
func distance(a, b string) int {
	if len(a) > len(b)+3 || len(b) > len(a)+3 {
		return len(a) + len(b)
	}
	return levenshtein.ComputeDistance(a, b)
}
