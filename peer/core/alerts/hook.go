package alerts

import "github.com/exitae337/orchestergo/api"

// aboutJobsAndData returns the alerts about jobs and data that nobody has dismissed, in any order.
func aboutJobsAndData(Input) []api.Alert { return nil }
