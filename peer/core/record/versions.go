package record

import "github.com/exitae337/orchestergo/gossip"

// Conflicting reports whether won was written without knowing of lost, on the other side of a
// partition or at the same moment. Then lost is void. If one request was carried out twice, as by a
// retry on another node, that is no conflict.
func Conflicting(lost, won *Job) bool {
	switch {
	case lost == nil || lost.Removed:
		return false
	case won.Timer.Follows != (gossip.Stamp{}):
		return won.Overrules(lost)
	case len(lost.Keys) > 0 && won.HasKey(lost.Keys[len(lost.Keys)-1]):
		return false
	case lost.Incarnation() == won.Incarnation():
		return lost.Version() == won.Version() && !won.Removed
	}
	return lost.Incarnation() < won.Incarnation() && !won.Follows(lost)
}

// Follows reports whether j was made from old, or from a later version.
func (j *Job) Follows(old *Job) bool {
	if j.Timer.Follows != (gossip.Stamp{}) {
		return !j.Overrules(old)
	}
	if j.Lifecycle().Scheduled && old.Lifecycle().Scheduled && j.Version() > old.Version() {
		return true // each run of a job with a schedule is a new life, but its version numbers continue
	}
	prev := j.Previous
	if prev == nil {
		return false
	}
	if life := prev.CreatedAt.UnixMilli(); life != old.Incarnation() {
		return life > old.Incarnation()
	}
	return prev.Generation > old.Version() || prev.ETag == old.ETag
}
