package record

import (
	"crypto/sha256"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/gossip"
	"github.com/exitae337/orchestergo/gossip/wire"
)

// Records returns the table records to write for this job version: the job itself, followed by its run history if the version starts a
// new run.
func (j *Job) Records(now time.Time) ([]gossip.Record, error) {
	r, err := j.Record(now)
	if err != nil || j.EarlierRuns == nil {
		return []gossip.Record{r}, err
	}
	history, err := j.EarlierRuns.Record(now)
	return []gossip.Record{r, history}, err
}

// Record encodes the job for the table. The previous spec is omitted if the record would be too large.
func (j *Job) Record(now time.Time) (gossip.Record, error) {
	key := JobKey(j.Spec.Name)
	if j.Removed {
		// The variables may be secret, and nobody needs them any more.
		return Encode(key, j.withoutVariables(), j.Stamp, j.Removed, now)
	}

	encoded, err := Encode(key, j, j.Stamp, j.Removed, now)
	if err != nil {
		return gossip.Record{}, err
	}

	// Two of the largest specs do not fit into one record.
	if len(encoded.Value) > gossip.MaxValue && j.Previous != nil {
		trimmed := *j
		trimmed.Previous = nil
		return Encode(key, &trimmed, j.Stamp, j.Removed, now)
	}
	return encoded, nil
}

// withoutVariables returns a copy of the job without its environment variables. It also drops the hooks and the
// previous spec, which have variables too.
func (j *Job) withoutVariables() *Job {
	stripped := *j
	stripped.Spec.Env = map[string]string{}
	stripped.Spec.PostStart = nil
	stripped.Spec.PreStop = nil
	stripped.Previous = nil
	return &stripped
}

// maxIncarnation is the highest incarnation that a job's record may have.
const maxIncarnation = 1 << 62

// DecodeJob decodes the record of a job, and checks everything that the scheduler relies on.
func DecodeJob(r gossip.Record, zones Zones) (*Job, error) {
	job, err := readJobOrTombstone(r)
	if err != nil {
		return nil, fmt.Errorf("cannot decode record %.80q: %w", r.Key, err)
	}

	hasValidName := r.Key == JobKey(job.Spec.Name) && api.ValidJobName(job.Spec.Name)
	if !hasValidName || r.Stamp.Major > maxIncarnation {
		return nil, fmt.Errorf("cannot decode record %.80q: job %.80q has an invalid name or creation time", r.Key, job.Spec.Name)
	}

	job.Spec = job.Spec.Spec() // normalize, and clear the read-only fields
	job.Stamp = r.Stamp
	job.Removed = r.Removed
	job.ETag = ETagOf(r)
	job.Keys = latestKeys(job.Keys)
	if job.Hash == "" {
		job.Hash = job.Spec.TemplateHash(job.RestartSeq)
	}

	if err := job.ComputeNextRun(zones); err != nil {
		return nil, fmt.Errorf("cannot decode record %.80q: %w", r.Key, err)
	}
	return job, nil
}

// readJobOrTombstone decodes the value of a job record. A tombstone need not be readable, and then yields a job with
// only a name.
func readJobOrTombstone(r gossip.Record) (*Job, error) {
	job, err := ReadJob(r.Value)
	if err == nil || !r.Removed {
		return job, err
	}

	blank := &Job{Spec: api.NewJob()}
	blank.Spec.Name = strings.TrimPrefix(r.Key, JobPrefix)
	return blank, nil
}

// ReadJob decodes only the value of a job record. If the value has a field that this version of orch does not know, Job.UnknownField
// names the field, and [change.Editor.Next] refuses to overwrite the record.
func ReadJob(value []byte) (*Job, error) {
	job, err := unmarshalJob(value)
	if err != nil {
		return nil, err
	}

	if job.Format > Format {
		return nil, fmt.Errorf("unsupported format %d (this version of orch reads up to %d): upgrade this node", job.Format, Format)
	}
	if len(job.Hash) > maxHash {
		return nil, fmt.Errorf("template hash is too long: %d bytes (limit %d)", len(job.Hash), maxHash)
	}
	return job, job.Spec.Workable()
}

// strictJSON decodes as package json does, but rejects unknown fields, with a typed error.
var strictJSON = jsonv2.JoinOptions(json.DefaultOptionsV1(), json.ReportErrorsWithLegacySemantics(false), jsonv2.RejectUnknownMembers(true))

// unmarshalJob decodes a job from JSON. If the JSON has an unknown field, its quoted name is stored in Job.UnknownField.
func unmarshalJob(value []byte) (*Job, error) {
	strict := &Job{Spec: api.NewJob()}
	strictErr := jsonv2.Unmarshal(value, strict, strictJSON)
	if strictErr == nil {
		return strict, nil
	}

	// Retry with unknown fields allowed. If that works, the first error names the unknown field.
	lenient := &Job{Spec: api.NewJob()}
	if err := wire.Unmarshal(value, lenient); err != nil {
		return nil, err
	}
	if unknown, ok := errors.AsType[*jsonv2.SemanticError](strictErr); ok {
		lenient.UnknownField = strconv.Quote(unknown.JSONPointer.LastToken())
	}
	return lenient, nil
}

// ETagOf returns the ETag of a job's record: its version number and a hash of its stamp and value. The two sides of a partition
// can write the same version number, but not the same ETag.
func ETagOf(r gossip.Record) string {
	stamp, _ := json.Marshal(r.Stamp) // plain values: cannot fail
	sum := sha256.Sum256(append(stamp, r.Value...))
	return fmt.Sprintf("%d-%x", r.Stamp.Minor, sum[:4])
}
