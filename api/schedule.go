package api

// validateSchedule checks whether the job can have a schedule. The node that takes the job reads the schedule itself.
func (j Job) validateSchedule(bad *faults) {
	switch {
	case j.Schedule == "" && j.TimeZone != "":
		bad.add("time_zone", "only a job with a schedule has a time zone")
	case j.Schedule == "":
	case j.Type != BatchJob:
		bad.add("type", "only a batch job has a schedule: its tasks run to their end")
	case j.Attended:
		bad.add("schedule", "a program in your terminal has no schedule")
	}
}

// keepSchedule gives j the schedule and the time zone of old, if j has no schedule and is of the same type.
func keepSchedule(j *Job, old Job) {
	if old.Schedule != "" && j.Schedule == "" && j.Type == old.Type {
		j.Schedule, j.TimeZone = old.Schedule, old.TimeZone
	}
}
