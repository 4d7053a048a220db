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

// warnOfDowntime names the tasks that this change has stopped before their replacements started, for lack of capacity or because of
// the job's limit per node.
func (j *Job) warnOfDowntime(s Status) {
	var lackedCapacity, atNodeLimit []int
	for _, task := range s.Tasks {
		wasUpdated := len(s.Old) > 0 && !s.Old[task.TemplateHash]
		switch {
		case !wasUpdated:
		case task.LackedCapacity:
			lackedCapacity = append(lackedCapacity, task.Index)
		case task.AtNodeLimit:
			atNodeLimit = append(atNodeLimit, task.Index)
		}
	}

	if len(lackedCapacity) > 0 {
		j.Report().Warnf("%s.%s had downtime: no node had capacity to start the new task before the old one stopped. "+
			"To avoid this, keep capacity free for one more task", j.Name, Indexes(lackedCapacity))
	}
	if len(atNodeLimit) > 0 {
		j.Report().Warnf("%s.%s had downtime: the limit per node (--max-per-node) kept each new task from starting before "+
			"the old one stopped. To avoid this, raise the limit or add a node", j.Name, Indexes(atNodeLimit))
	}
}
