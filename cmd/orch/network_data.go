package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/exitae337/orchestergo/api"
	"github.com/exitae337/orchestergo/cmd/orch/internal/output"
)

// warnOfTwoWriters warns of jobs whose only task writes to a volume on the network. If the task's node is out of
// reach, another one starts the task, and both write to the same files. Advice says how to forbid that; its
// place is for the name of the job.
func warnOfTwoWriters(ctx context.Context, env *Env, c client, advice string, jobs ...api.Job) {
	jobs = slices.DeleteFunc(slices.Clone(jobs), func(j api.Job) bool {
		return j.Type != api.ServiceJob || j.Replicas != 1 || j.Frozen() || len(j.WrittenVolumes()) == 0
	})
	if len(jobs) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	known, _ := c.Volumes(ctx) // without an answer, the jobs have to say it
	for _, job := range jobs {
		for _, v := range job.WrittenVolumes() {
			shared := slices.ContainsFunc(known, func(k api.VolumeCopy) bool { return k.Name == v.For(0).Source && k.Shared })
			if v.Anywhere() || shared && !job.StaysOnNode(v.Source) {
				fmt.Fprintf(env.Stderr, "warning: %s writes to the volume %s, which is on the network. If its machine is out of reach, another one starts it, and two programs may write to the same files. For a database, forbid that: %s\n",
					job.Name, output.Clean(v.Source), fmt.Sprintf(advice, job.Name))
				break
			}
		}
	}
}
