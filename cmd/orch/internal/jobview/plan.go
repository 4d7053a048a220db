package jobview

import (
	"cmp"
	"fmt"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/exit"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// CheckPlaced returns the result of a dry run: nil if every slot would get a node. Otherwise it prints how many would not, and
// returns exit code 5.
func CheckPlaced(report output.Reporter, slots []api.PlanSlot) error {
	open := 0
	for _, s := range slots {
		if s.Node == "" && s.Action != "stop" {
			open++
		}
	}
	if open == 0 {
		return nil
	}
	report.Notef("%s could not be placed on any node", output.Count(open, "task"))
	return exit.Status(exit.Waiting)
}

// PlanPrinter returns the printer for the result of a dry run, with one row for each slot.
func PlanPrinter() output.Printer[api.PlanSlot] {
	return output.Printer[api.PlanSlot]{
		Name: func(s api.PlanSlot) string { return s.Task },
		Columns: []output.Column[api.PlanSlot]{
			{Head: "TASK", Key: "task", Cell: func(s api.PlanSlot) string { return s.Task }},
			{Head: "ACTION", Key: "action", Cell: actionText, Value: func(s api.PlanSlot) string { return s.Action }},
			{Head: "FROM", Key: "from", Cell: func(s api.PlanSlot) string { return cmp.Or(s.FromName, "-") },
				Value: func(s api.PlanSlot) string { return string(s.From) }},
			{Head: "NODE", Key: "node", Cell: func(s api.PlanSlot) string { return cmp.Or(s.NodeName, "-") },
				Value: func(s api.PlanSlot) string { return string(s.Node) }},
			{Head: "SCORE", Key: "score", Cell: func(s api.PlanSlot) string {
				if s.Score == 0 {
					return "-"
				}
				return fmt.Sprintf("%.3f", s.Score)
			}},
			{Head: "REASON", Key: "reason", Cell: func(s api.PlanSlot) string { return s.Reason }},
		},
	}
}

// actionText returns what happens to the task of s. What the API calls a move is a new task in place of the old one, on any node.
func actionText(s api.PlanSlot) string {
	if s.Action == "move" {
		return "replace"
	}
	return s.Action
}
