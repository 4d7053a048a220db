package main

import (
	"fmt"
	"strings"

	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// warnOfDays warns of a schedule that means other days than it does in a crontab. If both fields for days are limited, orch runs
// on the days of either. Cron wants both to match if one begins with a star, as */2 does.
func warnOfDays(env *Env, schedule string) {
	fields := strings.Fields(schedule)
	if len(fields) != 5 {
		return
	}
	all := func(field string) bool { return field == "*" || field == "?" || field == "*/1" }
	if month, week := fields[2], fields[4]; !all(month) && !all(week) && (month[0] == '*' || week[0] == '*') {
		fmt.Fprintln(env.Stderr, output.Clean(fmt.Sprintf("warning: the schedule %q runs on the days %s of the month, and also on the days %s of the week. "+
			"Cron would run it only on days that are both: for that, write * for one of them, and let the command check the day", schedule, month, week)))
	}
}
