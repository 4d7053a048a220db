package record

import "time"

// ClockLimit is how far the clock of a node may be off. A node that is off by more creates no jobs,
// since lives are told apart by their creation times.
const ClockLimit = 60 * time.Second

// Rehash sets the template hash of j, which was made from old. The hash only changes if the tasks
// have to be replaced.
func (j *Job) Rehash(old *Job) {
	if j.Rollback != nil && old.Previous.Template != "" {
		j.Hash = old.Previous.Template // also if the job was restarted since
		return
	}
	if old != nil && old.Incarnation() == j.Incarnation() && (old.Lifecycle().Scheduled || j.Lifecycle().Scheduled) {
		j.Hash = old.Hash // the next run is in the new form, and what runs goes on
		return
	}
	if old != nil && old.Incarnation() == j.Incarnation() && old.Spec.TemplateHash(old.RestartSeq) == j.Spec.TemplateHash(j.RestartSeq) {
		j.Hash = old.Hash
		return
	}
	j.Hash = j.Spec.TemplateHash(j.RestartSeq)
}
