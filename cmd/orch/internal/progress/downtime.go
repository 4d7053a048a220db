package progress

// This file reports tasks that an update had to interrupt, although their job lets the new task start first.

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
