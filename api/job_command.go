package api

// LabelCommand marks a job as a command that a user has started, if no other label says so; see [Job.IsCommand].
const LabelCommand = "orch.command"

// IsCommand reports whether j is a one-off command or a pre_start step that runs at most once. Such a job needs only half of the nodes
// that may be running. Both of two nodes can therefore start it during a partition, so its write must not be retried at another node.
func (j Job) IsCommand() bool {
	isLabeled := j.Labels[LabelCommand] != "" || j.Labels[LabelOneOff] != "" || j.Labels[LabelLike] != "" || j.Labels[LabelPreStartOf] != ""
	return j.Once() && j.Schedule == "" && (j.Attended || isLabeled)
}
