// Package taskname parses the DNS names of a service's tasks: tasks.db for all of them, and 0.tasks.db for one.
package taskname

import "strings"

// Cut splits a lowercase name into the task's number, which is empty for all tasks, and the service's name.
// For any other kind of name, it returns "", name, false.
func Cut(name string) (number, service string, found bool) {
	number, rest, _ := strings.Cut(name, ".")
	if number == "" || strings.Trim(number, "0123456789") != "" {
		number, rest = "", name
	}

	service, found = strings.CutPrefix(rest, "tasks.")
	if !found {
		return "", name, false
	}
	return number, service, true
}
