package api

import (
	"strings"
	"time"
)

// MaxKey is how many characters an idempotency key can have.
const MaxKey = 255

// WriteOptions are the conditions of a write to a job, and its idempotency key. The zero value
// has neither.
type WriteOptions struct {
	// IfMatch lists ETags in the form of the HTTP header, quoted and separated by commas. A
	// single one needs no quotes, and "*" matches any. If the job has none of them, the write
	// fails with Stale and changes nothing.
	IfMatch string
	// IfNoneMatch lists ETags that the job must not have. With "*", the write fails if there is
	// a job of that name.
	IfNoneMatch string
	// Key identifies the request. A request that is sent again with the same key, to any node and
	// after any error, is carried out only once. Another request with the same key fails with
	// KeyReused. Nodes remember the last few keys of each job.
	Key string
	// Format is for Put. It is the newest format that the client knows, and 0 stands for that of
	// this release. Fields of later formats that are missing or empty in the request keep the
	// value that they have.
	Format int
	// Older stands for a Format of FormatOne.
	Older bool
	// KeepDigest is for Put. It says that the job was read without a digest, and that its image is to
	// stay as it is: an empty Digest stays empty, and no registry is asked.
	KeepDigest bool
	// Force is for Remove. It kills the tasks without asking them to end first.
	Force bool
	// StopTimeout is for Stop and Restart. The tasks that this write ends get it in place of the job's stop timeout, unless the
	// job is changed again before they are asked to end.
	StopTimeout *Duration `json:",omitempty"`
	// NoRun is for Restart. A job with a schedule then begins no run, and waits for its next time. Release 0.4.0 and earlier ones
	// refuse it.
	NoRun bool `json:",omitempty"`
}

// Knows reports whether the client that sent the write knows the fields of jobs of that format, such as [FormatTwo].
func (o WriteOptions) Knows(format int) bool {
	return !(o.Older && format > FormatOne) && (o.Format == 0 || o.Format >= format)
}

// Validate returns an Invalid error if the key or the stop timeout cannot be used.
func (o WriteOptions) Validate() error {
	if len(o.Key) > MaxKey || strings.ContainsFunc(o.Key, func(c rune) bool { return c < ' ' || c > '~' }) {
		return Errorf(Invalid, "the idempotency key must have 1 to %d printable ASCII characters", MaxKey).
			WithHint("use a new random UUID for each request")
	}
	if t := o.StopTimeout; t != nil && (*t < 0 || time.Duration(*t) > time.Hour) {
		return Errorf(Invalid, "the stop timeout must be from 0s to 1h, got %s", *t)
	}
	return nil
}

// Meets reports whether a job with this ETag meets the conditions. For a job that does not exist,
// the ETag is empty.
func (o WriteOptions) Meets(etag string) bool {
	return (o.IfMatch == "" || matches(o.IfMatch, etag)) && (o.IfNoneMatch == "" || !matches(o.IfNoneMatch, etag))
}

// matches reports whether list, the value of a header If-Match or If-None-Match, has etag or "*". Weak ETags and the empty one
// never match.
func matches(list, etag string) bool {
	if etag == "" {
		return false
	}
	for one := range strings.SplitSeq(list, ",") {
		one = strings.TrimSpace(one)
		if one == "*" || one == etag || one == `"`+etag+`"` {
			return true
		}
	}
	return false
}

// Plan is the result of a dry run: what a write would do if it were made now. It reserves
// nothing, so the real write may go another way. It treats all tasks at once, although an update
// would replace them a few at a time.
type Plan struct {
	Action string     `json:"action"` // "create", "update", "unchanged", or "replace" for a batch job, which is removed and created again
	Slots  []PlanSlot `json:"slots"`  // by index; with "replace", the tasks of the old job come first
	// Data says what would become of volumes, directories and copies. It is missing in the answers of 0.4.0 and earlier releases.
	Data []PlanData `json:"data,omitzero"`
}

// PlanData says what a write would do to one volume or directory.
type PlanData struct {
	Effect DataEffect `json:"effect"`
	Source string     `json:"source"`         // the name of the volume, or the path of the directory
	Task   string     `json:"task,omitempty"` // empty if the effect is on copies
	Detail string     `json:"detail"`         // a sentence for people
	Hint   string     `json:"hint,omitempty"` // how to get another effect
}

// DataEffect is a kind of [PlanData]. A write is carried out whatever its effects are, so it is for the client to refuse it.
type DataEffect string

// The effects of a write on data. Later releases may add more.
const (
	DataKept    DataEffect = "kept"     // the task finds the newest data
	DataNew     DataEffect = "new"      // the cluster knows no data: the task starts with what its node has, or with none
	DataLeft    DataEffect = "left"     // the task does not mount the data any more, and they stay where they are
	DataAwaited DataEffect = "awaited"  // the task waits for its data
	DataOther   DataEffect = "other"    // the task may start on other data than the newest, although it names no others
	DataBarred  DataEffect = "barred"   // the task could run only where its data are not, and no node would start it
	CopiesAsked DataEffect = "copied"   // the volume has copies, or gets them, for which a job asks
	CopiesKept  DataEffect = "retained" // the volume keeps more copies than any job asks for
	CopiesEnded DataEffect = "deleted"  // copies are deleted with their history
)

// PlanSlot says what would happen to one task.
type PlanSlot struct {
	Task      string  `json:"task"`   // "web.3"
	Action    string  `json:"action"` // "create", "keep", "move" (replaced, maybe on the same node) or "stop"
	From      NodeID  `json:"from"`   // the node that has it now; empty if none has
	FromName  string  `json:"from_name"`
	Node      NodeID  `json:"node"` // the node that would get it; empty if none would
	NodeName  string  `json:"node_name"`
	Score     float64 `json:"score"`      // of the node's bid, if the task would be created or moved
	StopFirst bool    `json:"stop_first"` // the old task would have to stop before the new one starts
	Reason    string  `json:"reason"`     // why it would be moved, or why no node would take it
}

// Generation is one version of a job that the node that answers knows.
type Generation struct {
	Generation uint64 `json:"generation"`
	ETag       string `json:"etag"`
	ID         string `json:"id"` // the id of the job; if the job was removed and created again, it has changed
	// State is "current", "replaced", "failed" if the job went back from this version by itself, or "void" if another write was
	// made at the same time and this one has no effect.
	// A replaced version that only canaries had is "canary".
	State      string    `json:"state"`
	Writer     NodeID    `json:"writer"` // the node that took the request; empty if that is no longer known
	WriterName string    `json:"writer_name"`
	Token      string    `json:"token,omitempty"` // the name of the token with which the request came, if it has one
	Time       time.Time `json:"time"`
	Image      string    `json:"image"`
	Digest     string    `json:"digest,omitempty"` // which image of that name; empty if each node decides
	Replicas   int       `json:"replicas"`
	Reason     string    `json:"reason,omitempty"` // why it failed, or why the job went back to this version by itself
	Changed    []string  `json:"changed"`          // the fields that differ from the next older version in this list
	// Unproven says that the version is known to have been replaced before a task ran well with it. A rollback passes over it.
	Unproven bool `json:"unproven,omitempty"`
}
