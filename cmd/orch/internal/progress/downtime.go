package progress

// This file reports what a lack of capacity has cost an update: an interruption, or replicas that are no longer apart.

// warnOfStacking names the tasks that this change has moved to the node of another replica.
func (j *Job) warnOfStacking(s Status) {
	for _, task := range s.Tasks {
		if task.Stacked && len(s.Old) > 0 && !s.Old[task.TemplateHash] {
			j.Report().Warnf("%s now shares %s with another replica, because its previous node could not start it beside the old task. "+
				"A failure of %[2]s would stop both. To spread them now: orch rebalance", task.ID, task.NodeName)
		}
	}
}

// warnOfDowntime names the tasks that this change has stopped before their replacements started, for lack of capacity.
func (j *Job) warnOfDowntime(s Status) {
	var indexes []int
	for _, task := range s.Tasks {
		if task.LackedCapacity && len(s.Old) > 0 && !s.Old[task.TemplateHash] {
			indexes = append(indexes, task.Index)
		}
	}

	if len(indexes) > 0 {
		j.Report().Warnf("%s.%s had downtime: no node had capacity to start the new task before the old one stopped. "+
			"To avoid this, keep capacity free for one more task", j.Name, Indexes(indexes))
	}
}
