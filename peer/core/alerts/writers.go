package alerts

import (
	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/peer/core/reason"
	"github.com/exitae337/orchestergo/peer/core/record"
	"github.com/exitae337/orchestergo/peer/core/world"
)

// secondWriterAlerts returns an alert if a task of the job runs beside a second database server, or was restarted
// beside a container that runs the same image on its data. After a crash or a reboot, no command shows the task's warning.
func secondWriterAlerts(w *world.World, job *record.Job) []api.Alert {
	if len(job.Spec.Volumes) == 0 {
		return nil
	}

	for slot := range w.DesiredSlots(job) {
		task := w.AssignmentOf(job.Slot(slot))
		if task != nil && task.Writers.Kind == reason.KindSecondWriter && isLiveTask(w, task) {
			message := reason.New(reason.OfTask, task.Key, task.Writers.Warning)
			return []api.Alert{newJobAlert(api.AlertSecondWriter, job, task.StartedAt, message, reason.RunTasks)}
		}
	}
	return nil
}
