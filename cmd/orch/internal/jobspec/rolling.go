package jobspec

import (
	"github.com/spf13/pflag"

	"github.com/exitae337/orchestergo/api"
)

// rolling has the flags that say how tasks are replaced when their job changes. They are named as
// those of docker service.
type rolling struct {
	monitor       Seconds
	order, action string
	ratio         float64
	parallel      int
}

func (r *rolling) register(set *pflag.FlagSet) {
	r.monitor = Seconds(api.DefaultMonitor)
	set.Var(&r.monitor, "update-monitor", "how long a task in a new form has to run, and to be healthy, before its old copy stops and the next task is replaced")
	set.StringVar(&r.order, "update-order", api.StartFirst, "start-first, or stop-first: the old copy of a task stops before the new one starts")
	set.StringVar(&r.action, "update-failure-action", api.FailureRollback, "when a task fails soon after an update: rollback gives the job its earlier form again, pause replaces no more tasks, continue goes on")
	set.Float64Var(&r.ratio, "update-max-failure-ratio", 0, "the share of the tasks that may fail before that, from 0 to 1")
	set.IntVar(&r.parallel, "update-parallelism", 1, "the same as --max-parallel; 0 replaces all tasks at once")
}

func (f *Flags) setRolling(job *api.Job) error {
	r := &f.rolling
	f.ifGiven(map[string]func(){
		"update-monitor":           func() { job.Update.Monitor = new(api.Duration(r.monitor)) },
		"update-order":             func() { job.Update.Order = r.order },
		"update-failure-action":    func() { job.Update.FailureAction = r.action },
		"update-max-failure-ratio": func() { job.Update.MaxFailureRatio = r.ratio },
		"update-parallelism": func() {
			if job.MaxParallel = r.parallel; r.parallel == 0 {
				job.MaxParallel = api.MaxReplicas
			}
		},
	})
	return nil
}
