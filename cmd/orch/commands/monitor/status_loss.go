package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/console"
	"github.com/exitae337/orchestergo/cmd/orch/internal/jobview"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// riskyLossLine returns the line with which orch status says that the loss of one node would leave a service without room or overfill a
// node, or "". That is no alert, so a failure to find out is no error.
func riskyLossLine(ctx context.Context, c console.Client) string {
	ctx, cancel := context.WithTimeout(ctx, jobview.SuggestionWait)
	defer cancel()
	losses, _ := c.RiskyLosses(ctx)
	if len(losses) == 0 {
		return ""
	}
	worst := slices.MaxFunc(losses, func(a, b api.NodeLoss) int { return len(servicesWithoutRoom(a)) - len(servicesWithoutRoom(b)) })
	var effects []string
	if names := servicesWithoutRoom(worst); len(names) > 0 {
		effects = append(effects, "tasks of "+firstNames(names)+" would not fit on the remaining nodes")
	}
	if names := output.Texts(worst.Overfilled, func(n api.Overfill) string { return n.NodeName }); len(names) > 0 {
		effects = append(effects, firstNames(names)+" would run out of memory")
	}
	line := fmt.Sprintf("If %s failed, %s", worst.NodeName, strings.Join(effects, ", and "))
	if len(losses) > 1 {
		line += fmt.Sprintf(" (similar risk for %s)", output.Count(len(losses)-1, "other node"))
	}
	return "\n" + output.Clean(line+". For details: orch explain --without "+worst.NodeName) + "\n"
}

// servicesWithoutRoom lists the services of which some task lacks room after loss, sorted.
func servicesWithoutRoom(loss api.NodeLoss) (names []string) {
	for _, t := range loss.Tasks {
		if t.Lacks == api.LackRoom && t.Type != api.BatchJob {
			names = append(names, t.Job)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// firstNames joins the first three names, and counts the others.
func firstNames(names []string) string {
	const most = 3
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}
